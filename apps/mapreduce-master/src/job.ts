import { type JobSettings, settingsFor } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { collectionOf, type mapreduceV1, Namespace } from '@synod/messages';

/** Bytes encoded as base64, so that they can be stored in JSON. The protobuf encoder accepts the same form. */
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

interface Files {
  readonly kind: 'files';
  readonly glob: string | readonly string[];
  /** Mark of an earlier stage's output. The master has chosen the path, so the job folders do not apply. */
  readonly isScratch?: true;
}

/** Place of one input. */
export type Place = Files | StorePrefix;

/** A client's validated description of a job. All paths are absolute. */
export interface JobSpec {
  readonly program: Program;
  readonly input: Place | { readonly kind: 'named'; readonly places: Readonly<Record<string, Place>> };
  readonly output: { readonly kind: 'folder'; readonly path: string } | (StorePrefix & { readonly merge?: true });
  readonly settings: JobSettings;
  /** Number of reduce tasks. By default, it is derived from the size of the map outputs. */
  readonly reducers?: number | undefined;
  /** Size of an input split, in bytes. The default depends on the input size and the number of worker slots. */
  readonly splitBytes?: number | undefined;
}

/** Fields that tell a repeated request from another request with the same id. */
export interface RequestIdentity {
  readonly requestId: string;
  /** Digest of the request as the master has received it. Absent in stages. Old data: also in the jobs of 0.4.0 and earlier. */
  readonly digest?: string | undefined;
  /** Digest that the client has sent, if any. */
  readonly fingerprint?: string | undefined;
}

/** Values that the master determines when it accepts a job or a pipeline. */
export interface Acceptance extends RequestIdentity {
  /** User who submitted the job; empty unless the cluster is secure. */
  readonly owner: string;
  /** Secret token that gives the job its owner's permissions; present only in a secure cluster. */
  readonly token: string | undefined;
  /** Timestamp at which the job reads the store, in decimal; absent if the job reads only files. */
  readonly readTs: string | undefined;
  /** Trace context of the submit call, if it was traced. A later leader continues the same trace. */
  readonly traceparent?: string | undefined;
  /** Mark of a job whose outputs in the store must be empty. Old data: absent in the jobs of 0.5.0 and earlier, which all merge. */
  readonly guardsOutputs?: true | undefined;
}

export interface AcceptedJob extends JobSpec, Acceptance {
  /** Number of input files; 0 if the search had not ended. The job's plan has the final number. */
  readonly documents: number;
  /** Present if the job is a stage of a pipeline. */
  readonly parent?: {
    readonly pipeline: JobId;
    /** Inputs of any stage that this stage's output in the store may overwrite. */
    readonly overwritten: readonly Base64[];
    /** Inputs in the store of all stages. Present if this stage replaces its output, which must not change them. */
    readonly inputs?: readonly Base64[];
    /** Output folders of all stages. A glob of this stage must not find their files. */
    readonly outputFolders: readonly string[];
    /** Scratch folder of the pipeline; empty if it has none. */
    readonly scratch?: string;
  };
}

/** Input of one map task, in the form of the message to the worker. Bytes are `Base64`. */
export type Split = Pick<mapreduceV1.RunMap, 'files' | 'store' | 'source'>;

/** A split and its estimated size. */
export interface SizedSplit {
  readonly split: Split;
  readonly bytes: number;
}

/** Data that the scheduler stores in the journal for the master. */
export interface JobPayloads {
  readonly spec: AcceptedJob;
  /** Splits of the input, and the boundary keys between range partitions. Hash partitioning has no boundaries. */
  readonly input: { readonly splits: readonly Split[]; readonly boundaries: readonly Base64[] };
  readonly record: mapreduceV1.BadRecord__Output;
}

/** One input of a job. */
export interface Source {
  /** Empty unless the job has named inputs. */
  readonly name: string;
  readonly input: Place;
  readonly settings: JobSettings;
}

/** Part of a spec that says what a job reads. */
export type Inputs = Pick<JobSpec, 'input' | 'settings'>;

export function sourcesOf({ input, settings }: Inputs): Source[] {
  const places = input.kind === 'named' ? Object.entries(input.places) : [['', input] as const];
  return places.map(([name, place]) => ({ name, input: place, settings: settingsFor(settings, name) }));
}

/** Returns the prefixes of a job's inputs in the store. */
export function inputPrefixes(spec: Inputs): Buffer[] {
  return sourcesOf(spec).flatMap(({ input }) => (input.kind === 'store' ? [bytesOf(input.prefix)] : []));
}

/** Returns the inputs that a job's output in the store may overwrite, with the job's snapshot; undefined if there are none. */
export function rewriteOf(job: AcceptedJob): JobSettings['rewrite'] {
  const prefixes = job.parent?.overwritten ?? overwrittenBy(job.output, inputPrefixes(job));
  return job.readTs === undefined || prefixes.length === 0 ? undefined : { snapshotTs: job.readTs, prefixes };
}

/** Returns those prefixes of inputs that share keys with an output. */
export function overwrittenBy(output: JobSpec['output'], inputs: readonly Buffer[]): Base64[] {
  if (output.kind !== 'store') return [];
  const prefix = bytesOf(output.prefix);
  const overlapping = inputs.filter((input) =>
    input.subarray(0, prefix.length).equals(prefix.subarray(0, input.length)),
  );
  return [...new Set(overlapping.map((input) => input.toString('base64')))];
}

export function bytesOf(text: Base64): Buffer {
  return Buffer.from(text, 'base64');
}

/** Returns a stored prefix as its submitter writes it. */
export function placeText(prefix: Buffer): string {
  const collection = collectionOf(prefix);
  if (collection !== undefined) return `collection:${Namespace.split(collection).name}`;
  return `store:${Namespace.ofKey(prefix).keys.remove(prefix).toString()}`;
}
