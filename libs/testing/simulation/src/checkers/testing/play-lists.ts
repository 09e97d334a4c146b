import { Draws } from '../../draw';
import type { Outcome } from '../history';
import type { ListOperation, ListStep } from '../list-history';

export type ListDefect =
  /** Planted bug: a transaction reads a stale snapshot that misses the last few transactions. */
  | 'stale-snapshot'
  /** Planted bug: one read in a transaction misses the last element of its list. The transaction's other reads are correct. */
  | 'fractured-read'
  /** Planted bug: the writes of an acknowledged transaction are lost. */
  | 'dropped-append'
  /** Planted bug: an appended value appears twice in its list, as after a retry. */
  | 'doubled-append'
  /** Planted bug: a read returns the last two elements of a list in the wrong order. */
  | 'swapped-appends'
  /** Planted bug: a read returns a value that an aborted transaction has appended. */
  | 'aborted-append';

export interface PlayListOptions {
  readonly seed: number;
  readonly clients: number;
  readonly operations: number;
  /** Defect to plant once in the second half of the history. Omit it for a correct history. */
  readonly defect?: ListDefect;
}

const KEYS = ['k0', 'k1', 'k2', 'k3'];
type Lists = ReadonlyMap<string, readonly number[]>;

/** Returns the history of simulated transactions on lists. Without a `defect`, the history is correct. */
export function playLists({ seed, clients, operations, defect }: PlayListOptions): ListOperation[] {
  const draws = new Draws(seed, 'play', 'lists');
  const spans = spansOf(draws, clients, operations);
  const pasts: Lists[] = [new Map()];
  const history: ListOperation[] = [];
  let doomed: { readonly key: string; readonly value: number } | undefined;
  let planted = defect === undefined;
  for (const span of spans.sort((a, b) => a.effectAt - b.effectAt)) {
    const now = pasts.at(-1) as Lists;
    const late = history.length > operations / 2;
    const fate = draws.below(20);
    const plant = late && !planted && fate > 1 ? defect : undefined;
    const wanted = stepsWanted(draws, span.index, plant !== undefined);
    const seen = plant === 'stale-snapshot' ? (pasts[pasts.length - clients - 8] as Lists) : now;
    let { steps, lists } = execute(wanted, seen, now);
    if (plant === 'stale-snapshot')
      planted = steps.some((step) => step.f === 'read' && (lists.get(step.key)?.length ?? 0) > step.list.length + 1);
    else if (plant === 'dropped-append') {
      lists = now;
      planted = true;
    } else if (plant === 'doubled-append') {
      const { key, value } = steps.find((step) => step.f === 'append') as {
        readonly key: string;
        readonly value: number;
      };
      lists = new Map(lists).set(key, [...(lists.get(key) ?? []), value]);
      planted = true;
    } else if (plant === 'aborted-append' && doomed !== undefined) {
      lists = new Map(lists).set(doomed.key, [...(lists.get(doomed.key) ?? []), doomed.value]);
      planted = true;
    } else if (plant === 'fractured-read' || plant === 'swapped-appends') {
      const changed = plant === 'swapped-appends' ? swapped(steps) : fractured(steps);
      planted = changed !== undefined;
      steps = changed ?? steps;
    }
    // One transaction in twenty aborts. One in twenty gets no answer; half of those took effect.
    const outcome: Outcome<readonly ListStep[]> =
      fate === 0
        ? { type: 'fail', at: span.returnAt, output: wanted }
        : fate === 1
          ? { type: 'info', at: span.returnAt, output: wanted }
          : { type: 'ok', at: span.returnAt, output: steps };
    if (fate > 1 || (fate === 1 && draws.chance(1, 2))) pasts.push(lists);
    if (fate === 0) doomed ??= wanted.find((step) => step.f === 'append');
    history.push({ index: span.index, process: `c${span.index}`, invokedAt: span.callAt, input: undefined, outcome });
  }
  if (!planted) throw new Error(`seed ${seed} has no place for a ${defect}`);
  return [
    ...history,
    ...finalReads(pasts.at(-1) as Lists, operations, Math.max(...spans.map((span) => span.returnAt))),
  ];
}

function spansOf(
  draws: Draws,
  clients: number,
  operations: number,
): { index: number; callAt: number; effectAt: number; returnAt: number }[] {
  const freeAt = Array.from({ length: clients }, () => 0);
  return Array.from({ length: operations }, (_, index) => {
    const client = freeAt.indexOf(Math.min(...freeAt));
    const callAt = (freeAt[client] ?? 0) + 1 + draws.below(20);
    const effectAt = callAt + draws.below(50) + index / operations / 2;
    const returnAt = Math.ceil(effectAt) + draws.below(50);
    freeAt[client] = returnAt;
    return { index, callAt, effectAt, returnAt };
  });
}

/** Returns random steps for one transaction. The reads have no results yet. */
function stepsWanted(draws: Draws, index: number, all: boolean): ListStep[] {
  if (all) {
    const reads = KEYS.map((key): ListStep => ({ f: 'read', key, list: [] }));
    return [...reads, { f: 'append', key: draws.pick(KEYS), value: index * 10 }];
  }
  return Array.from({ length: draws.between(1, 4) }, (_, step): ListStep => {
    const key = draws.pick(KEYS);
    return draws.chance(1, 2) ? { f: 'read', key, list: [] } : { f: 'append', key, value: index * 10 + step };
  });
}

/**
 * Executes a list-append transaction.
 * @param seen snapshot that the transaction reads. It equals `now`, unless an anomaly is being planted.
 * @param now current state of the lists. The appends are applied to a copy.
 */
function execute(wanted: readonly ListStep[], seen: Lists, now: Lists): { steps: ListStep[]; lists: Lists } {
  const lists = new Map(now);
  const own = new Map<string, number[]>();
  const steps = wanted.map((step): ListStep => {
    const { key } = step;
    if (step.f === 'read') return { ...step, list: [...(seen.get(key) ?? []), ...(own.get(key) ?? [])] };
    own.set(key, [...(own.get(key) ?? []), step.value]);
    lists.set(key, [...(lists.get(key) ?? []), step.value]);
    return step;
  });
  return { steps, lists };
}

/** Returns a copy of the steps with a planted anomaly: the last two elements of one read result are swapped. */
function swapped(steps: readonly ListStep[]): ListStep[] | undefined {
  const victim = steps.findIndex((step) => step.f === 'read' && step.list.length >= 2);
  return victim === -1
    ? undefined
    : steps.map((step, index) => {
        if (index !== victim || step.f !== 'read') return step;
        return { ...step, list: [...step.list.slice(0, -2), ...step.list.slice(-2).reverse()] };
      });
}

/** Returns a copy of a transaction with a fractured read: one read misses the last element of its list. */
function fractured(steps: readonly ListStep[]): ListStep[] | undefined {
  const lastOf = (step: ListStep): number => (step.f === 'read' ? (step.list.at(-1) ?? -1) : -1);
  const victim = steps.findIndex((step) => {
    return (
      lastOf(step) >= 0 &&
      steps.some((other) => other !== step && Math.floor(lastOf(other) / 10) === Math.floor(lastOf(step) / 10))
    );
  });
  if (victim === -1) return undefined;
  return steps.map((step, index) =>
    index === victim && step.f === 'read' ? { ...step, list: step.list.slice(0, -1) } : step,
  );
}

/** Performs a final read of every list, so that even the loss of the last append is detected. */
function finalReads(lists: Lists, index: number, after: number): ListOperation[] {
  const output = KEYS.map((key): ListStep => ({ f: 'read', key, list: lists.get(key) ?? [] }));
  return [
    { index, process: 'final', invokedAt: after + 1, input: undefined, outcome: { type: 'ok', at: after + 2, output } },
  ];
}
