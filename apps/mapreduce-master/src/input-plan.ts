import { planSplits } from '@synod/mapreduce';
import { prefixEnd, SynodError } from '@synod/runtime';
import { findFiles } from './glob-walk';
import { anyPath, type PathCheck } from './job-folders';
import type { Input, JobSpec } from './job-spec';

/** Input of one map task. */
export type InputSplit =
  | {
      readonly kind: 'files';
      /** Absolute path of the input folder, with a slash at the end. */
      readonly folder: Buffer;
      readonly ranges: readonly { readonly document: Buffer; readonly start: number; readonly end: number }[];
    }
  /** Range of keys in the store, from `start` (included) to `end` (excluded), at one timestamp. An empty `end` means no upper limit. */
  | {
      readonly kind: 'store';
      readonly readTs: bigint;
      readonly start: Buffer;
      readonly end: Buffer;
      /** Keys in this input split. Empty if the split has more than `KEYS_MAX` keys; the worker then scans the key range instead. */
      readonly keys: readonly Buffer[];
    };

export interface InputPlan {
  readonly splits: readonly InputSplit[];
  readonly documents: number;
  readonly bytes: number;
  /** Suitable number of partitions for this amount of input. */
  readonly partitions: number;
}

/** Snapshot of the store that a job reads. */
export interface InputSnapshot {
  readonly ts: bigint;
  release(): void;
}

/** Store access that the master needs to split a job's input. */
export interface SnapshotStore {
  /** Returns the timestamp of a new snapshot. The snapshot contains all writes that were acknowledged before this call. */
  openSnapshot(): Promise<bigint>;
  /** Protects a snapshot against garbage collection until `release`. */
  hold(ts: bigint): InputSnapshot;
  /** Yields the rows below a prefix. With a job's token, reads with the rights of the job's submitter. */
  rows(
    range: { readonly prefix: Buffer; readonly readTs: bigint },
    token: string | undefined,
  ): AsyncIterable<{ readonly key: Buffer; readonly value: Buffer }>;
}

/** Number of input bytes per reducer, used to choose the default number of partitions. */
const BYTES_PER_PARTITION = 16 * 1024 * 1024;
const PARTITIONS_MAX = 256;
/** Maximum number of keys that the master lists explicitly in an input split. For a larger split, the worker scans the key range. */
const KEYS_MAX = 64;
/** Maximum number of map tasks in a job; about 6 TiB of input at the default split size. */
const SPLITS_MAX = 100_000;

/**
 * Finds the input of a job and divides it into splits.
 * @param readTs timestamp of the snapshot, for input from the store
 * @throws {SynodError} `not-found` if there is no input; `permission-denied` if the submitter may not read the input;
 * `invalid-argument` if the input needs too many splits
 */
export function planInput(
  spec: JobSpec,
  store: SnapshotStore,
  readTs: bigint | undefined,
  token: string | undefined,
): Promise<InputPlan> {
  const { input, splitBytes, owner } = spec;
  return input.kind === 'files'
    ? planFiles(input.glob, splitBytes, owner?.checkPath ?? anyPath)
    : planRows(input, splitBytes, store, readTs ?? 0n, token);
}

async function planFiles(glob: string, splitBytes: number, check: PathCheck): Promise<InputPlan> {
  const { folder, files } = await findFiles(glob, check);
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  // Check a lower bound first, because the plan itself could exhaust the memory.
  checkSplitCount(bytes / splitBytes);
  const splits = planSplits(
    files.map(({ size }) => size),
    splitBytes,
  ).map((split): InputSplit => {
    const ranges = split.map(({ document, start, end }) => ({
      document: (files[document] as { document: Buffer }).document,
      start,
      end,
    }));
    return { kind: 'files', folder, ranges };
  });
  checkSplitCount(splits.length);
  return { splits, documents: files.length, bytes, partitions: partitionsFor(bytes) };
}

/** Reads all rows of the input, and divides them into key ranges of about `splitBytes` each. */
async function planRows(
  input: Input & { kind: 'store' },
  splitBytes: number,
  store: SnapshotStore,
  readTs: bigint,
  token: string | undefined,
): Promise<InputPlan> {
  const splits: { readonly start: Buffer; keys: Buffer[] }[] = [];
  let documents = 0;
  let bytes = 0;
  let room = 0;
  let count = 0;
  for await (const { key, value } of store.rows({ prefix: input.prefix, readTs }, token)) {
    documents++;
    bytes += value.length;
    if (value.length > room || splits.length === 0) {
      splits.push({ start: key, keys: [] });
      checkSplitCount(splits.length);
      room = splitBytes;
      count = 0;
    }
    room -= value.length;
    const split = splits.at(-1) as { keys: Buffer[] };
    split.keys = ++count > KEYS_MAX ? [] : [...split.keys, key];
  }
  if (documents === 0) {
    throw new SynodError('not-found', `no key of the store begins with ${JSON.stringify(input.prefix.toString())}`);
  }
  const last = prefixEnd(input.prefix) ?? Buffer.alloc(0);
  const ranges = splits.map(({ start, keys }, at): InputSplit => {
    return { kind: 'store', readTs, start, end: splits[at + 1]?.start ?? last, keys };
  });
  return { splits: ranges, documents, bytes, partitions: partitionsFor(bytes) };
}

function checkSplitCount(count: number): void {
  if (count <= SPLITS_MAX) return;
  throw new SynodError('invalid-argument', `the input needs more than ${SPLITS_MAX} map tasks; raise split_bytes`);
}

function partitionsFor(bytes: number): number {
  return Math.min(PARTITIONS_MAX, Math.max(1, Math.ceil(bytes / BYTES_PER_PARTITION)));
}
