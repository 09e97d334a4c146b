/**
 * Partition sizes of one map output, encoded as one alphanumeric character per partition (Dean & Ghemawat, §3.5). The scale is logarithmic,
 * with an error of at most 25% for sizes below 16 GiB. A size of zero is encoded exactly.
 */
export type PackedSizes = string;

const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const GROWTH = 1.5;
const BYTES_BY_CHAR_CODE = Float64Array.from({ length: 128 }, (_, code) => {
  const level = DIGITS.indexOf(String.fromCharCode(code));
  return level > 0 ? Math.round(GROWTH ** (level - 1)) : 0;
});

export function packSizes(sizes: readonly number[]): PackedSizes {
  const levelOf = (bytes: number): number => (bytes < 1 ? 0 : 1 + Math.round(Math.log(bytes) / Math.log(GROWTH)));
  return sizes.map((bytes) => DIGITS[levelOf(bytes)] ?? 'z').join('');
}

/** Returns the approximate size of one partition. */
export function sizeAt(sizes: PackedSizes, partition: number): number {
  return BYTES_BY_CHAR_CODE[sizes.charCodeAt(partition)] ?? 0;
}

/** Reports whether any partition from `start` up to but excluding `end` has data. */
export function hasData(sizes: PackedSizes, start: number, end: number): boolean {
  for (let partition = start; partition < end; partition++) if (sizeAt(sizes, partition) > 0) return true;
  return false;
}

/** Minimum input size of a reduce task, in bytes. For smaller tasks, the overhead exceeds the gain from parallelism. */
const REDUCE_BYTES_MIN = 2 ** 20;
/** Preferred maximum input size of a reduce task, in bytes. At this size, a failed task wastes only seconds of work. */
const REDUCE_BYTES_MAX = 64 * 2 ** 20;

/**
 * Groups adjacent partitions into reduce tasks of similar size. Tries to make the number of tasks a multiple of `slots`, so that no slot is
 * idle at the end of the job.
 * @returns the first partition of each task
 */
export function joinPartitions(partitionBytes: readonly number[], slots: number): number[] {
  const total = partitionBytes.reduce((sum, bytes) => sum + bytes, 0);
  const waves = Math.ceil(total / (slots * REDUCE_BYTES_MAX));
  const tasks = Math.min(waves * slots, Math.floor(total / REDUCE_BYTES_MIN));
  const starts = [0];
  let bytesBefore = 0;
  let lastShare = 0;
  for (const [partition, bytes] of partitionBytes.entries()) {
    if (bytes === 0) continue;
    // Cut the data into equal shares. A partition belongs to the share that contains its middle.
    const share = Math.floor(((bytesBefore + bytes / 2) / total) * tasks);
    if (share > lastShare && bytesBefore > 0) starts.push(partition);
    lastShare = share;
    bytesBefore += bytes;
  }
  return starts;
}
