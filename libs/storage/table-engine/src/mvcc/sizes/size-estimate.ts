// Estimates the live keys of key ranges, with work that does not grow with their size.
//
// The first rows of a range are counted, and the rest is sampled by stored bytes. A large value lies apart from its row, in the order of
// time. So its key can be picked by two samples: that of the range's rows, and that of all large values. The key counts only in the one
// that is more likely to pick it. A few large values then show among many small rows, and a small range shows beside large ones.
// Source: the maximum heuristic in Veach & Guibas, "Optimally Combining Sampling Techniques", SIGGRAPH 1995.
import { type ForwardRange, type PointSnapshot, type PointStore, type SampledEntry, successor } from '@synod/runtime';
import { picksOf } from './pieces';
import { HEADER_BYTES, missingValue, TAG, tagOf } from '../version-row';
import { INLINE_BYTES_MAX } from '../version-row';
import type { Versions } from '../versions';
import { liveKeyOf } from './sampled-keys';

/** Live key, with the keys for which it stands. */
export interface CountedKey {
  readonly key: Buffer;
  readonly rows: number;
  /** Size of these keys and their newest values. */
  readonly bytes: number;
}

/** Half-open range of the client's keys. An undefined `end` sets no upper limit. */
export interface KeySpan {
  readonly start: Buffer;
  readonly end: Buffer | undefined;
}

/** First rows of a range. */
export interface Head {
  readonly keys: readonly CountedKey[];
  /** Keys of the first and the last row, deleted ones included. Undefined if the range has no further row. */
  readonly edges: { readonly first: Buffer; readonly last: Buffer } | undefined;
}

interface LivePick {
  readonly key: Buffer;
  readonly weight: number;
  /** Size of the value. */
  readonly size: number;
}

interface Sample {
  readonly picks: readonly LivePick[];
  readonly strideBytes: number;
}

const HEAD_ROWS = 64;
/** Number of rows up to which a range is counted after all. A sample would read nearly as many, and could miss its few large values. */
const COUNTED_ROWS_MAX = 600;
/** Number of live picks that a sample aims at. If half of the stored rows are garbage, 200 give a standard error of 5 %. */
const PICKS = { rows: 200, values: 512 } as const;
/** Factor by which a sample may take more picks than it aims at, because they meet garbage. */
const GARBAGE_FACTOR = 10;
const STRIDE_BYTES_MIN = 16;
/** Assumed size of a range's part in memory, which the store's estimate omits. */
const UNSEEN_BYTES = 4 << 20;
/** Number of reads between two pauses. Each may fetch a block from the disk. */
const STEP_READS = 64;

/** Estimates for the key ranges of one snapshot. */
export class SizeEstimate {
  /** Number of rows and picks so far. */
  reads = 0;
  private largeValues: Promise<Sample> | undefined;

  /** @param pause awaited after every few milliseconds of work; may reject to end the work */
  constructor(
    private readonly versions: Versions,
    private readonly store: PointStore,
    private readonly snapshot: PointSnapshot,
    private readonly pause: () => Promise<void> | undefined,
  ) {}

  /** Counts the first rows of a range exactly. */
  async head({ start, end }: KeySpan, limit = HEAD_ROWS): Promise<Head> {
    const { versions, snapshot } = this;
    const seen: Buffer[] = [];
    for await (const { key } of snapshot.range({ ...versions.shownRange(start, end), limit }))
      seen.push(Buffer.from(versions.keys.keyOfNewest(key)));
    const keys: CountedKey[] = [];
    for (const key of seen) {
      const size = await this.sizeOf(key);
      if (size !== undefined) keys.push({ key, rows: 1, bytes: key.length + size });
      await this.afterRead();
    }
    const [first, last] = [seen[0], seen[limit - 1]];
    return { keys, edges: first && last && { first, last } };
  }

  /** Returns keys that stand for all live keys of a range. @param fineness factor for the number of picks */
  async sample({ start, end }: KeySpan, fineness = 1): Promise<CountedKey[]> {
    const { versions } = this;
    const rows = await this.refined(versions.shownRange(start, end), fineness * PICKS.rows, async (entry) => {
      const key = versions.keys.keyOfNewest(entry.key);
      const size = await this.sizeOf(key);
      return size === undefined ? undefined : { key, size, weight: entry.weight };
    });
    if (rows.picks.reduce((sum, { weight }) => sum + weight, 0) <= COUNTED_ROWS_MAX) {
      const { keys, edges } = await this.head({ start, end }, 2 * COUNTED_ROWS_MAX);
      if (edges === undefined) return [...keys];
    }
    const values = await (this.largeValues ??= this.sampleLargeValues());
    const countsAsValue = ({ key, size }: LivePick): boolean =>
      size > INLINE_BYTES_MAX && size / values.strideBytes > (key.length + HEADER_BYTES) / rows.strideBytes;
    const isInside = ({ key }: LivePick): boolean =>
      start.compare(key) <= 0 && (end === undefined || key.compare(end) < 0);
    return [
      ...rows.picks.filter((pick) => !countsAsValue(pick)),
      ...values.picks.filter((pick) => isInside(pick) && countsAsValue(pick)),
    ].map(({ key, size, weight }) => ({ key, rows: weight, bytes: weight * (key.length + size) }));
  }

  /** Estimates the size of the keys and newest values of a range. */
  async sizeOfRange(span: KeySpan): Promise<{ readonly rows: number; readonly bytes: number }> {
    const { keys, edges } = await this.head(span);
    const rest = edges === undefined ? [] : await this.sample({ ...span, start: successor(edges.last) });
    const total = { rows: 0, bytes: 0 };
    for (const { rows, bytes } of [...keys, ...rest]) {
      total.rows += rows;
      total.bytes += bytes;
    }
    return total;
  }

  private sampleLargeValues(): Promise<Sample> {
    const { versions, snapshot } = this;
    return this.refined(versions.keys.valuesRange(), PICKS.values, (entry) => {
      const live = liveKeyOf(versions, snapshot, entry);
      return live && { key: live.key, size: entry.valueBytes, weight: entry.weight };
    });
  }

  /** Samples a range of the store more and more finely, until enough picks are live, or too many are not. */
  private async refined(
    range: ForwardRange,
    wanted: number,
    pickOf: (entry: SampledEntry) => LivePick | undefined | Promise<LivePick | undefined>,
  ): Promise<Sample> {
    const storedBytes = ((await this.store.approximateBytes?.(range)) ?? 0) + UNSEEN_BYTES;
    for (let strideBytes = storedBytes / wanted; ;) {
      const picks: LivePick[] = [];
      let [tried, liveStrides] = [0, 0];
      for await (const entry of picksOf(this.snapshot, range, strideBytes)) {
        tried++;
        await this.afterRead();
        const pick = entry && (await pickOf(entry));
        if (entry === undefined || pick === undefined) continue;
        // Every two strides have a pick, so a longer entry stands only for itself.
        const strides = (entry.key.length + entry.valueBytes) / strideBytes;
        picks.push(strides >= 2 ? { ...pick, weight: 1 } : pick);
        liveStrides += Math.max(1, strides);
      }
      const factor = Math.min(
        wanted / Math.max(1, liveStrides),
        (GARBAGE_FACTOR * wanted) / Math.max(1, tried),
        strideBytes / STRIDE_BYTES_MIN,
      );
      if (factor < 1.5) return { picks, strideBytes };
      strideBytes /= factor;
    }
  }

  /** Returns the size of a key's newest value; undefined if the key is deleted, or lies outside the window. */
  private async sizeOf(key: Buffer): Promise<number | undefined> {
    const { versions, snapshot } = this;
    const row = versions.shows(key) ? versions.newestRow(snapshot, key) : undefined;
    if (row === undefined || tagOf(row) === TAG.deleted) return undefined;
    if (tagOf(row) === TAG.inline) return versions.newest(snapshot, key)?.value?.length;
    const version = row.readBigInt64BE();
    const start = versions.keys.value(key, version).finish();
    // The value is longer than two strides, so this sample finds it. Unlike a get, it reads no value that has a block of its own.
    for await (const entry of picksOf(snapshot, { start, end: successor(start) }, INLINE_BYTES_MAX / 2))
      if (entry !== undefined) return entry.valueBytes;
    throw missingValue(version);
  }

  private afterRead(): Promise<void> | undefined {
    return ++this.reads % STEP_READS === 0 ? this.pause() : undefined;
  }
}
