import type { JobSettings } from '@synod/engine';
import type { mapreduceV1 } from '@synod/messages';

/** Bytes in a form that survives JSON. The protobuf encoder accepts the same form. */
export type Base64 = string;

export const BUILT_IN_PROGRAMS = {
  wordcount: 'BUILT_IN_PROGRAM_WORDCOUNT',
  index: 'BUILT_IN_PROGRAM_INDEX',
  grep: 'BUILT_IN_PROGRAM_GREP',
  sort: 'BUILT_IN_PROGRAM_SORT',
} as const satisfies Record<string, mapreduceV1.BuiltInProgram>;

export type Program =
  | { readonly kind: 'built-in'; readonly name: keyof typeof BUILT_IN_PROGRAMS }
  /** Program of a user. `sha256` is the hash of the bundle, in hexadecimal. */
  | { readonly kind: 'user'; readonly name: string; readonly sha256: string };

interface StorePrefix {
  readonly kind: 'store';
  readonly prefix: Base64;
}

/** A client's validated description of a job. All paths are absolute. */
export interface JobSpec {
  readonly program: Program;
  readonly input: { readonly kind: 'files'; readonly glob: string } | StorePrefix;
  readonly output: { readonly kind: 'folder'; readonly path: string } | StorePrefix;
  readonly settings: JobSettings;
  /** Number of reduce tasks. By default, the size of the map outputs decides. */
  readonly reducers?: number | undefined;
  /** Size of a split. By default, the size of the input and the number of slots decide. */
  readonly splitBytes?: number | undefined;
}

/** A job's spec, and the facts that the master fixed when it accepted the job. */
export interface AcceptedJob extends JobSpec {
  /** User who submitted the job; empty unless the cluster is secure. */
  readonly owner: string;
  readonly requestId: string;
  /** Secret with which the job acts as its owner; absent unless the cluster is secure. */
  readonly token: string | undefined;
  /** Timestamp at which the job reads the store, in decimal; absent if the job reads files. */
  readonly readTs: string | undefined;
  /** Number of input files. */
  readonly documents: number;
}

/** Input of one map task, in the form of the message to the worker. Bytes are `Base64`. */
export type Split = Pick<mapreduceV1.RunMap, 'files' | 'store'>;

/** A split and its estimated size. */
export interface SizedSplit {
  readonly split: Split;
  readonly bytes: number;
}

/** Data that the scheduler stores in the journal for the master. */
export interface JobPayloads {
  readonly spec: AcceptedJob;
  /** Splits, and the keys between range partitions. Partitions by hash have no boundaries. */
  readonly input: { readonly splits: readonly Split[]; readonly boundaries: readonly Base64[] };
  readonly record: mapreduceV1.BadRecord__Output;
}

export function bytesOf(text: Base64): Buffer {
  return Buffer.from(text, 'base64');
}
