// Range partitions for a sort in one total order. Source: O'Malley, "TeraByte Sort on Apache Hadoop", 2008.
// The sample affects only the balance of the partitions. Any boundaries give a correct order.
import { startOfIndivisible, type JobSettings, type InputFiles, totalBytes } from '@synod/engine';
import type { Base64 } from '../job';

/** Number of evenly spaced offsets at which the input is sampled. */
const PROBES = 256;
const PROBE_BYTES = 16 * 1024;
const LINES_PER_PROBE = 16;
const BOUNDARY_BYTES_MAX = 128;

/**
 * Samples lines from evenly spaced places in the input, and returns the start of each line. From a compressed or converted file, only
 * the first lines are sampled.
 */
export async function sampleLines(input: InputFiles, settings: JobSettings): Promise<Buffer[]> {
  const step = Math.max(BOUNDARY_BYTES_MAX, Math.ceil(totalBytes(input) / PROBES));
  const buffer = Buffer.alloc(PROBE_BYTES);
  const sample: Buffer[] = [];
  let offset = 0;
  for (const file of input.files) {
    const { size } = file;
    if (offset < size) {
      const source = await input.open(file);
      const readAt = async (at: number) => buffer.subarray(0, await source.read(at, buffer));
      try {
        const probes = Math.ceil((size - offset) / step);
        const start = await startOfIndivisible(input, file, settings);
        if (start !== undefined) {
          sample.push(...firstLines(start, probes * LINES_PER_PROBE));
        } else {
          // A probe begins in the middle of a line, so the first line is no sample.
          for (let at = offset; at < size; at += step)
            sample.push(...firstLines(await readAt(at), LINES_PER_PROBE + 1).slice(at === 0 ? 0 : 1));
        }
        offset += probes * step;
      } finally {
        source.close();
      }
    }
    offset -= size;
  }
  return sample;
}

/**
 * Returns the boundary keys that divide a sample into partitions of equal size. If two boundaries are equal, the partition between them is
 * empty.
 */
export function boundariesOf(sample: readonly Buffer[], partitions: number): Base64[] {
  const sorted = [...sample].sort((a, b) => a.compare(b));
  return Array.from({ length: partitions - 1 }, (_, index) => {
    const key = sorted[Math.floor(((index + 1) * sorted.length) / partitions)];
    return key?.toString('base64', 0, BOUNDARY_BYTES_MAX) ?? '';
  });
}

function firstLines(bytes: Buffer, count: number): Buffer[] {
  const lines = bytes.toString('latin1').split('\n', count);
  return lines
    .filter((line, index) => index === 0 || line !== '')
    .map((line) => Buffer.from(line.slice(0, BOUNDARY_BYTES_MAX), 'latin1'));
}
