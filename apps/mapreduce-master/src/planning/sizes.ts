import { SynodError } from '@synod/runtime';
import type { JobSpec } from '../job';

const MIB = 2 ** 20;
/** Maximum number of map tasks in a job. */
export const SPLITS_MAX = 100_000;
export const PARTITIONS_MAX = 4_096;
/** Smallest split of a pipeline's stage. Each stage starts its own executors, and one start costs as much as reading this many bytes. */
const STAGE_SPLIT_BYTES_MIN = 8 * MIB;
/** Smallest share of the input that counts as read. A row costs a call of `map`, however few of its columns are read. */
const READ_SHARE_MIN = 1 / 4;

/**
 * Returns the size of a job's splits.
 * @param readShare share of the input that tasks read, if they skip columns
 * @throws {SynodError} `invalid-argument` if the requested size is far too small
 */
export function splitBytesFor(
  { splitBytes, settings }: JobSpec,
  inputBytes: number,
  slots: number,
  readShare = 1,
): number {
  if (splitBytes !== undefined) {
    checkSplitCount(inputBytes / splitBytes);
    return splitBytes;
  }
  // A map that waits for other systems is slow, and repeats its calls after a crash. Small tasks limit the repeated calls.
  // Other maps get few large tasks, so that the combiner saves most. Each slot gets the same number of tasks.
  const slotBytes = inputBytes / Math.max(2, slots);
  const rounds = Math.max(1, Math.ceil((slotBytes * Math.max(READ_SHARE_MIN, readShare)) / (64 * MIB)));
  const slow = settings.asynchronous || settings.rate !== undefined;
  const bytesMin = settings.stage === undefined ? MIB : STAGE_SPLIT_BYTES_MIN;
  const wanted = slow ? clamp(inputBytes / 100, MIB / 16, MIB) : Math.max(slotBytes / rounds, bytesMin);
  // Splits of small files are not always full, so aim well below the limit.
  return Math.ceil(Math.max(wanted, inputBytes / (SPLITS_MAX / 4)));
}

/** Returns the size near `wantedBytes` that divides an input evenly, so that no task starts for a small remainder. */
export function evenShare(inputBytes: number, wantedBytes: number): number {
  return Math.ceil(inputBytes / Math.max(1, Math.round(inputBytes / wantedBytes)));
}

/** Returns the number of partitions that each map writes. The scheduler later joins small partitions into reduce tasks. */
export function partitionsFor({ reducers, settings }: JobSpec, inputBytes: number): number {
  if (settings.mapOnly) return 0;
  const fine = clamp(inputBytes / (4 * MIB), 16, 256);
  return reducers ?? Math.ceil(clamp(inputBytes / (256 * MIB), fine, PARTITIONS_MAX));
}

/** @throws {SynodError} `invalid-argument` if a job cannot have so many map tasks */
export function checkSplitCount(count: number): void {
  if (count <= SPLITS_MAX) return;
  throw new SynodError(
    'invalid-argument',
    `the input needs more than ${SPLITS_MAX} map tasks; choose a larger split size`,
  );
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
