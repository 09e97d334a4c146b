// Progress of a command that passes over a range of keys. No node counts its keys, so the total is an estimate.
import type { ScanRange } from '@synod/messages';
import { surveyRoot } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { withProgress } from '../terminal';
import { countText } from '../units';
import type { Unit } from './existing';

/** Number of rows from whose sizes an estimate takes their mean. */
const SAMPLE_ROWS = 1_000;
/** Number of rows that each shard measures. It estimates the others. */
const MEASURED_ROWS = 10_000;

export interface RangeWork {
  readonly range: ScanRange;
  readonly unit: Unit;
  /** An export shows no bar if its lines go to the terminal too. */
  readonly verb: 'exported' | 'deleted';
}

/** Takes the number of finished rows. Work that passes the keys in their order names the last one, and awaits the call. */
type Report = (count: number, lastKey?: Buffer) => Promise<void>;

/** Shows a bar while `work` runs, which reports its finished rows. */
export async function withRangeProgress<T>(
  store: StoreClient,
  { range, unit, verb }: RangeWork,
  work: (report: Report) => Promise<T>,
): Promise<T> {
  if (!process.stderr.isTTY || (verb === 'exported' && process.stdout.isTTY)) return work(() => Promise.resolve());
  const estimate = (start = range.start): Promise<number> =>
    estimateRows(store, { ...range, start }).catch((error: unknown) => {
      // The work may succeed all the same, and otherwise has the better message.
      if (error instanceof SynodError) return Infinity;
      throw error;
    });
  return withProgress('starting', async (update) =>
    work(await reporter(estimate, (share, count) => update(share, `${countText(count, unit)} ${verb}`))),
  );
}

/**
 * Returns the function that turns counts into shares. An estimate includes overwritten rows, so it is renewed after each third of its rows.
 * @param estimate returns the number of rows from a key on; by default of all
 */
export async function reporter(
  estimate: (start?: Buffer) => Promise<number>,
  show: (share: number, count: number) => void,
): Promise<Report> {
  let [doneCount, leftCount, share] = [0, await estimate(), 0];
  return async (count, lastKey) => {
    if (lastKey !== undefined && leftCount > MEASURED_ROWS && count - doneCount >= leftCount / 3)
      [doneCount, leftCount] = [count, await estimate(lastKey)];
    // Work that has outgrown the estimate stays short of its end.
    share = Math.max(share, count / Math.max(doneCount + leftCount, count + 1));
    show(share, count);
  };
}

/** Estimates the number of rows in a range, from its size and that of its first rows. */
export async function estimateRows(store: StoreClient, range: ScanRange): Promise<number> {
  const { rows, more } = await store.firstPage(range, { limit: SAMPLE_ROWS });
  if (!more) return rows.length;
  const { map } = store.routing;
  const request = { ...range, limit: MEASURED_ROWS, pieceBytes: Number.MAX_SAFE_INTEGER };
  let bytes = 0;
  for (const shard of map.rootsOf(range))
    for (const piece of await surveyRoot(store.router, map, { ...request, shard })) bytes += piece.bytes;
  const sampleBytes = rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return Math.round((bytes * rows.length) / sampleBytes);
}
