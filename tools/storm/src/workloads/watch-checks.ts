import { type Anomaly, type Operation, verdictOf } from '@synod/simulation';

/** Write of a unique value. */
export interface Put {
  readonly key: string;
  readonly value: string;
}

/** Change that a watch delivered. */
export interface Shown extends Put {
  readonly revision: bigint;
}

type Write = Operation<Put, { readonly revision: bigint | undefined }>;

/** Checks that all watches delivered the same changes in order: every acknowledged write once, and no write that was refused. */
export function checkWatches(writes: readonly Write[], watches: readonly (readonly Shown[])[]) {
  return {
    'watch-in-order': verdictOf(watches.flatMap(outOfOrder)),
    'watches-agree': verdictOf(watches.flatMap((watch) => difference(watches[0] ?? [], watch))),
    'watch-complete': verdictOf(watches.flatMap((watch) => [...missed(writes, watch), ...invented(writes, watch)])),
  };
}

function outOfOrder(watch: readonly Shown[]): Anomaly[] {
  const at = watch.findIndex(({ revision }, index) => revision <= (watch[index - 1]?.revision ?? 0n));
  return at < 0 ? [] : [anomaly('watch-went-back', `${lineOf(watch[at])} after ${lineOf(watch[at - 1])}`)];
}

function difference(one: readonly Shown[], other: readonly Shown[]): Anomaly[] {
  const longer = one.length > other.length ? one : other;
  const at = longer.findIndex((_, index) => lineOf(one[index]) !== lineOf(other[index]));
  return at < 0 ? [] : [anomaly('watches-differ', `${lineOf(one[at])} and ${lineOf(other[at])}`)];
}

function missed(writes: readonly Write[], watch: readonly Shown[]): Anomaly[] {
  const lines = new Set(watch.map(lineOf));
  return writes.flatMap((write) => {
    if (write.outcome.type !== 'ok') return [];
    const line = lineOf({ ...write.input, revision: write.outcome.output.revision ?? 0n });
    return lines.has(line) ? [] : [anomaly('write-not-shown', line, [write])];
  });
}

function invented(writes: readonly Write[], watch: readonly Shown[]): Anomaly[] {
  const possible = new Set(
    writes.filter(({ outcome }) => outcome.type !== 'fail').map(({ input }) => `${input.key} ${input.value}`),
  );
  // Each write explains only one change.
  const unexplained = watch.filter(({ key, value }) => !possible.delete(`${key} ${value}`));
  return unexplained.map((change) => anomaly('change-without-write', lineOf(change)));
}

function lineOf(change: Shown | undefined): string {
  return change === undefined ? 'nothing' : `${change.key} = ${change.value} at ${change.revision}`;
}

function anomaly(name: string, detail: string, operations: readonly Write[] = []): Anomaly {
  return { name, detail, operations };
}
