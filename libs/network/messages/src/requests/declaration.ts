import type { ScanRange } from '../ranges/scan-range';
import { type Effect, type RequestProtocol, SynodError } from '@synod/runtime';
import type { Mutation } from '../rows/mutation';
import type { Write } from '../rows/transaction';

export interface Message {
  readonly kind: string;
}

/** Users' data that a request touches. */
export interface TouchedKeys<R> {
  readonly reads?: (request: R) => readonly Buffer[];
  readonly scans?: (request: R) => readonly ScanRange[];
  readonly writes?: (request: R) => readonly (Mutation | Write)[];
}

/**
 * Facts about one kind of request on which its sender and its receiver must agree.
 * Source: the traits `KvRequest` and `Shardable` of TiKV's Rust client.
 */
export interface RequestDeclaration<R, Res extends Message> {
  readonly effect: Effect;
  /** Kinds of the possible answers. The type `AnswerTo` follows from them. */
  readonly answers: readonly Res['kind'][];
  /** Reports whether an answer of the right kind fits this one request. */
  readonly accepts?: (request: R, answer: Res) => boolean;
  /** Keys among whose shards the sender divides the request. The node checks rights and ownership by them. */
  readonly keys?: TouchedKeys<R>;
  /** Returns the number of bytes that the node must log. */
  readonly writtenBytes?: (request: R) => number;
}

/** Declarations of all requests of a protocol. A kind without one does not compile. */
export type RequestTable<Req extends Message, Res extends Message> = {
  readonly [K in Req['kind']]: RequestDeclaration<Req & { readonly kind: K }, Res>;
};

export interface DeclaredProtocol<Req extends Message, Res extends Message> extends RequestProtocol<Req, Res> {
  readonly requests: RequestTable<Req, Res>;
}

/** @throws {SynodError} unless the answer is possible: `corrupt` for a read, and `outcome-unknown` for a write */
export function checkAnswer<R extends Message, Res extends Message>(
  { effect, answers, accepts }: RequestDeclaration<R, Res>,
  request: R,
  answer: Res,
  address: string,
): void {
  if (answers.includes(answer.kind) && accepts?.(request, answer) !== false) return;
  const message = `the answer "${answer.kind}" of ${address} does not fit the request "${request.kind}"`;
  throw new SynodError(effect === 'read' ? 'corrupt' : 'outcome-unknown', message);
}
