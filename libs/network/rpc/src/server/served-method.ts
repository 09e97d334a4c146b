import { status } from '@grpc/grpc-js';
import { type MessageShape, type MethodDefinition, WireError } from '@synod/messages';
import { type Identify, SynodError } from '@synod/runtime';
import { CallMemory } from '../memory/call-memory';
import { CountedSink } from '../memory/counted-sink';
import type { PortMemory } from '../memory/port-memory';
import type { CallContext } from './call-context';
import type { CallGate, Outcome } from './call-gate';
import { type CallPolicy, checkEntries } from './call-policy';
import type {
  AnyBidiHandler,
  AnyClientStreamHandler,
  AnyServerStreamHandler,
  AnyUnaryHandler,
  ResponseWriter,
} from './handlers';
import type { IncomingCall } from './incoming-call';
import type { RpcLimits } from '../limits';
import { OutgoingQueue } from '../outgoing-queue';

type Definition = MethodDefinition<MessageShape, MessageShape>;

/** Maximum size of a request that the server decodes before it has authenticated the caller. */
export const UNIDENTIFIED_BYTES_MAX = 4_096;

/** Serves the calls of one method. */
export type ServeCall = (call: IncomingCall) => void;

/** Creates the error for a request that cannot be decoded. */
export type Undecodable = (cause: Error, policy: CallPolicy) => Error;

/** Creates the default error for a request that cannot be decoded: INVALID_ARGUMENT with the name of the method. */
export const refuseUndecodable: Undecodable = (cause, { method }) => {
  const text = `a request to ${method} cannot be decoded; its bytes are not of the type that the method takes`;
  return new SynodError('invalid-argument', text, { cause });
};

/** Serves the calls of one gRPC method. */
export class ServedMethod {
  constructor(
    private readonly gate: CallGate,
    private readonly policy: CallPolicy,
    private readonly definition: Definition,
    private readonly limits: RpcLimits,
    private readonly memory: PortMemory,
    private readonly undecodable: Undecodable,
    private readonly identify?: Identify,
  ) {}

  unary(handler: AnyUnaryHandler): ServeCall {
    return (call) => {
      if (this.gate.shed(call, this.policy)) return;
      call.receiveOne((request) => {
        const memory = new CallMemory(this.memory, call, request.length);
        void this.gate
          .run(call, this.policy, (context) => this.answerTo(request, handler, context, memory))
          .then((outcome) => {
            answer(outcome, call);
            memory.done(outcome.kind === 'done' ? outcome.value.length : 0);
          });
      });
    };
  }

  clientStream(handler: AnyClientStreamHandler): ServeCall {
    return (call) => {
      void this.gate
        .run(call, this.policy, async (context) => {
          return this.definition.responseSerialize(await handler(this.requests(call), context));
        })
        .then((outcome) => answer(outcome, call));
    };
  }

  serverStream(handler: AnyServerStreamHandler): ServeCall {
    return (call) => {
      call.receiveOne((request) => {
        const memory = new CallMemory(this.memory, call, request.length);
        void this.gate
          .run(call, this.policy, async (context) => {
            context.requestBytes = request;
            if (this.identify && request.length > UNIDENTIFIED_BYTES_MAX) await this.identify(context);
            const sink = new CountedSink(this.memory.answers, call);
            const responses = this.responses(sink, context);
            await sink.reserve(this.policy.reservedBytes ?? 0);
            if (context.aborted) return;
            for await (const response of handler(this.decode(request), context)) {
              while (!context.aborted && !responses.send(response)) await responses.drained();
              // The next response would wait outside the budget.
              await responses.drained();
              if (context.aborted) return;
            }
          })
          .then((outcome) => {
            finish(outcome, call);
            memory.done(0);
          });
      });
    };
  }

  bidi(handler: AnyBidiHandler): ServeCall {
    return (call) => {
      void this.gate
        .run(call, this.policy, (context) =>
          handler(this.requests(call), this.responses(new CountedSink(this.memory.answers, call), context), context),
        )
        .then((outcome) => finish(outcome, call));
    };
  }

  /** Returns the encoded answer of a unary call. If the answer to a read finds no room, the call drops it, waits for room, and reads again. */
  private async answerTo(
    request: Buffer,
    handler: AnyUnaryHandler,
    context: CallContext,
    memory: CallMemory,
  ): Promise<Buffer> {
    const { reservedBytes, isReadOnly } = this.policy;
    context.memory = memory;
    context.requestBytes = request;
    if (this.identify && request.length > UNIDENTIFIED_BYTES_MAX) await this.identify(context);
    if (reservedBytes !== undefined) await memory.reserve(reservedBytes, context.remainingMs);
    // A read that was refused halfway does not know its size, and waits for the largest part that a call can get.
    let wantedBytes = Infinity;
    try {
      const bytes = this.definition.responseSerialize(await handler(this.decode(request), context));
      if (isReadOnly !== true || memory.tryReserve(bytes.length)) return bytes;
      wantedBytes = bytes.length;
    } catch (error) {
      if (isReadOnly !== true || !memory.wasRefused) throw error;
    }
    await memory.reserve(wantedBytes, context.remainingMs);
    return this.definition.responseSerialize(await handler(this.decode(request), context));
  }

  private decode(bytes: Buffer): unknown {
    checkEntries(this.policy, bytes);
    try {
      return this.definition.requestDeserialize(bytes);
    } catch (cause) {
      // Both engines pass on the error of protobufjs. Only our own codec wraps it.
      const reason = cause instanceof WireError ? (cause.cause ?? cause) : cause;
      throw this.undecodable(reason as Error, this.policy);
    }
  }

  private async *requests(call: IncomingCall): AsyncGenerator<unknown> {
    for await (const bytes of call.messages()) yield this.decode(bytes);
  }

  private responses(sink: CountedSink, context: CallContext): ResponseWriter<unknown> {
    const queue = new OutgoingQueue(sink, this.limits);
    context.signal.addEventListener('abort', () => queue.close(), { once: true });
    return {
      send: (message) => {
        if (!queue.hasRoom) return false;
        const bytes = this.definition.responseSerialize(message);
        if (!sink.admits(bytes.length)) return false;
        queue.push(bytes, 1);
        return true;
      },
      drained: () => queue.drained().then(() => sink.room()),
      backlog: sink,
    };
  }
}

function answer(outcome: Outcome<Uint8Array>, call: IncomingCall): void {
  if (outcome.kind === 'done') call.answer(outcome.value, outcome.trailers);
  else call.finish(outcome.status);
}

/** Ends a call with the status in `outcome`, after all queued messages have been sent. */
export function finish(outcome: Outcome<void>, call: IncomingCall): void {
  if (outcome.kind === 'failed') return call.finish(outcome.status);
  call.respond();
  call.finish({ code: status.OK, details: '', metadata: outcome.trailers });
}
