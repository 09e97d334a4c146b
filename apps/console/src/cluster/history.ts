import type { nodeV1 } from '@synod/messages';
import { type ResultOf, type Series, WORK_KINDS, type WorkKind } from '../api';

/** Length of the period that one sample of a node covers. */
export const SLOT_MS = 5_000;
export const HOUR_MS = 3_600_000;
/** Maximum number of points in a series. For longer time ranges, adjacent time slots are merged into one point. */
const POINTS_MAX = 180;
/** Time to wait for all nodes' samples of a time slot. Summing the samples sooner would give too small a total. */
const SETTLE_MS = 2_000;

/** Number of operations, by the upper bound of their latency in microseconds. */
type Histogram = Map<number, number>;

interface Slot {
  /** Work of all nodes together. */
  readonly work: Map<string, Histogram>;
  readonly nodes: Map<string, { readonly memoryBytes: number; readonly loopDelayMs: number }>;
}

/** Samples of all nodes for the last hour. The history outlives a node, which loses its own samples when it dies. */
export class History {
  /** Time slots, keyed by timestamp divided by `SLOT_MS`. Invariant `history-is-one-hour`: `add` drops slots older than an hour. */
  private readonly slots = new Map<number, Slot>();

  get size(): number {
    return this.slots.size;
  }

  /**
   * Adds the new samples of a node. The caller must add each sample only once.
   * @param skewMs time by which the console's clock is ahead of the node's clock
   */
  add(node: string, samples: readonly nodeV1.Sample__Output[], skewMs: number, nowMs: number): void {
    for (const { timeMs, memoryBytes, loopDelayMs, work } of samples) {
      // Rounding the skew alone keeps the delay of the network from moving a sample into the next slot.
      const number = Math.round(Number(timeMs) / SLOT_MS) + Math.round(skewMs / SLOT_MS);
      const slot: Slot = this.slots.get(number) ?? { work: new Map(), nodes: new Map() };
      this.slots.set(number, slot);
      slot.nodes.set(node, { memoryBytes: Number(memoryBytes), loopDelayMs });
      for (const { kind, latencyBoundsUs, latencyCounts } of work) {
        const histogram = slot.work.get(kind) ?? new Map<number, number>();
        slot.work.set(kind, histogram);
        latencyBoundsUs.forEach((boundUs, index) => count(histogram, boundUs, latencyCounts[index] ?? 0));
      }
    }
    if (samples.length === 0) return;
    for (const number of this.slots.keys()) {
      if (Math.abs(nowMs - number * SLOT_MS) > HOUR_MS) this.slots.delete(number);
    }
  }

  rates(rangeMs: number, nowMs: number): ResultOf<'rates'> {
    const { groups, ...axis } = this.grouped(rangeMs, nowMs);
    const of = (kind: WorkKind) => {
      const histograms = groups.map((slots) => joined(slots.flatMap(({ work }) => work.get(kind) ?? [])));
      const perSecond = histograms.map((histogram, index) => {
        const seconds = ((groups[index]?.length ?? 0) * SLOT_MS) / 1_000;
        return seconds === 0 ? null : total(histogram) / seconds;
      });
      const latency = (share: number): Series => ({
        ...axis,
        values: histograms.map((each) => quantileMs(each, share)),
      });
      return { perSecond: { ...axis, values: perSecond }, p50Ms: latency(0.5), p99Ms: latency(0.99) };
    };
    return Object.fromEntries(WORK_KINDS.map((kind) => [kind, of(kind)])) as ResultOf<'rates'>;
  }

  ofNode(node: string, rangeMs: number, nowMs: number): ResultOf<'nodeHistory'> {
    const { groups, ...axis } = this.grouped(rangeMs, nowMs);
    const highest = (field: 'memoryBytes' | 'loopDelayMs'): Series => ({
      ...axis,
      values: groups.map((slots) => {
        const values = slots.flatMap(({ nodes }) => nodes.get(node)?.[field] ?? []);
        return values.length === 0 ? null : Math.max(...values);
      }),
    });
    return { memoryBytes: highest('memoryBytes'), loopDelayMs: highest('loopDelayMs') };
  }

  /**
   * Groups the time slots into the points of a series. The series starts no earlier than the first sample, so a short history still fills
   * the chart.
   */
  private grouped(rangeMs: number, nowMs: number): { groups: Slot[][]; endMs: number; stepMs: number } {
    const last = Math.floor((nowMs - SETTLE_MS) / SLOT_MS);
    const known = last - Math.min(last, ...this.slots.keys()) + 1;
    const slotCount = Math.min(known, Math.ceil(rangeMs / SLOT_MS));
    const width = Math.ceil(slotCount / POINTS_MAX);
    const groups = Array.from({ length: Math.ceil(slotCount / width) }, (_, point) =>
      Array.from({ length: width }, (_, offset) => this.slots.get(last - point * width - offset) ?? []).flat(),
    );
    return { groups: groups.reverse(), endMs: last * SLOT_MS, stepMs: width * SLOT_MS };
  }
}

function count(histogram: Histogram, boundUs: number, operations: number): void {
  histogram.set(boundUs, (histogram.get(boundUs) ?? 0) + operations);
}

function joined(histograms: readonly Histogram[]): Histogram {
  const all: Histogram = new Map();
  for (const histogram of histograms) for (const [boundUs, operations] of histogram) count(all, boundUs, operations);
  return all;
}

function total(histogram: Histogram): number {
  return [...histogram.values()].reduce((sum, operations) => sum + operations, 0);
}

/** Returns the latency at the quantile `share` (0 to 1), or null if the histogram is empty. */
function quantileMs(histogram: Histogram, share: number): number | null {
  let left = total(histogram) * share;
  for (const [boundUs, operations] of [...histogram].sort(([a], [b]) => a - b)) {
    left -= operations;
    if (left <= 0) return boundUs / 1_000;
  }
  return null;
}
