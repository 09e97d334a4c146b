import type { Anomaly, Operation } from '@synod/simulation';

/** Unit of the amounts that transactions add. Plain increments add 1, so a value shows both sums apart. */
export const UNIT = 100_000;

/** Request for the first receipts with a prefix. */
export interface PageQuery {
  readonly prefix: string;
  readonly limit: number;
  readonly reverse: boolean;
  readonly after?: string;
}

/** Results of the reads in one snapshot, without the reader's own writes. */
export interface View {
  readonly ts: bigint;
  readonly counters: ReadonlyMap<string, number>;
  readonly pages: readonly (PageQuery & { readonly keys: readonly string[] })[];
}

export type LedgerInput =
  /** Transaction that adds to counters, and writes a receipt under a key of its own. */
  | { readonly f: 'transact'; readonly receipt: string; readonly adds: ReadonlyMap<string, number> }
  | { readonly f: 'increment'; readonly key: string }
  | { readonly f: 'read' };

export interface LedgerOutput {
  /** Timestamp at which the operation took effect. */
  readonly ts: bigint;
  /** Reads that must hold at `ts`. */
  readonly view?: View;
}

export type LedgerOperation = Operation<LedgerInput, LedgerOutput>;

/**
 * Replays a history in timestamp order, and yields each result that differs. The versions of the receipts give the commit timestamps, even
 * of transactions whose outcome the client never learned.
 * @param receipts version of each receipt after the run
 * @param views reads of every run of a transaction's function, whether or not it committed
 */
export function* ledgerAnomalies(
  operations: readonly LedgerOperation[],
  receipts: ReadonlyMap<string, bigint>,
  views: readonly View[],
): Iterable<Anomaly> {
  const sorted = [...receipts].sort(([a], [b]) => (a < b ? -1 : 1));
  const unknownAt = (key: string): number =>
    operations.filter(({ input, outcome }) => input.f === 'increment' && input.key === key && outcome.type === 'info')
      .length;

  function* differences({ ts, counters, pages }: View): Iterable<string> {
    for (const [key, value] of counters) {
      let least = 0;
      for (const { input, outcome } of operations) {
        if (input.f === 'transact' && (receipts.get(input.receipt) ?? ts) < ts) least += input.adds.get(key) ?? 0;
        if (input.f === 'increment' && input.key === key && outcome.type === 'ok' && outcome.output.ts < ts) least++;
      }
      if (!(value >= least && value <= least + unknownAt(key))) yield `${key} is ${value} at ${ts}, expected ${least}`;
    }
    for (const { prefix, limit, reverse, after, keys } of pages) {
      const present = sorted.flatMap(([key, version]) => (version < ts && key.startsWith(prefix) ? key : []));
      const following = present.filter((key) => after === undefined || (reverse ? key < after : key > after));
      const expected = (reverse ? following.reverse() : following).slice(0, limit).join();
      if (keys.join() !== expected) yield `a page of ${prefix} at ${ts} is ${keys.join()}, expected ${expected}`;
    }
  }

  for (const view of views)
    for (const detail of differences(view)) yield { name: 'wrong snapshot', detail, operations: [] };
  for (const operation of operations) {
    const { input, outcome, invokedAt } = operation;
    if (input.f === 'transact' && outcome.type !== 'info') {
      const [stored, told] = [receipts.get(input.receipt), outcome.type === 'ok' ? outcome.output.ts : undefined];
      if (stored !== told)
        yield { name: 'wrong outcome', detail: `${input.receipt} has version ${stored}`, operations: [operation] };
    }
    if (outcome.type !== 'ok') continue;
    const { ts, view } = outcome.output;
    for (const detail of view === undefined ? [] : differences({ ...view, ts }))
      yield { name: 'stale read', detail, operations: [operation] };
    const later = operations.find(
      (other) => other.outcome.type === 'ok' && other.outcome.at < invokedAt && other.outcome.output.ts > ts,
    );
    if (later !== undefined)
      yield {
        name: 'real time',
        detail: `${ts} is below the timestamp of an earlier operation`,
        operations: [later, operation],
      };
  }
}
