import type { Operation } from './history';
import { type Anomaly, type Verdict, verdictOf } from './verdict';

/** Call that enqueues messages together, in this order. Several calls may name one id; they repeat one message. */
export type EnqueueOperation = Operation<
  readonly { readonly id: string; readonly group?: string | undefined }[],
  unknown
>;

/** State after a queue has run empty. */
export interface QueueEnd {
  /** Lists to which the handlers' transactions have appended their ids. All messages of a group share a list. */
  readonly effects: readonly (readonly string[])[];
  /** Messages that may have no effect, such as dead letters. */
  readonly excused: ReadonlySet<string>;
  /** Messages that have left their place in their group, because they were enqueued again. */
  readonly moved?: ReadonlySet<string>;
}

/** Checks that each enqueued message had its effect once, that no other had one, and that a group's effects follow real time. */
export function checkQueue(operations: readonly EnqueueOperation[], end: QueueEnd): Record<string, Verdict> {
  const calls = new Map<string, EnqueueOperation[]>();
  for (const operation of operations)
    for (const { id } of operation.input) calls.set(id, [...(calls.get(id) ?? []), operation]);
  const anomaly = (name: string, ...ids: string[]): Anomaly => ({
    name,
    detail: ids.join(' before '),
    operations: ids.flatMap((id) => calls.get(id) ?? []),
  });
  const has = (id: string, type: string): boolean =>
    calls.get(id)?.some(({ outcome }) => outcome.type === type) === true;
  const done = end.effects.flat();
  const once = new Set<string>();
  const repeated = done.filter((id) => once.has(id) || !once.add(id));
  const lost = [...calls.keys()].filter((id) => has(id, 'ok') && !once.has(id) && !end.excused.has(id));
  const refused = done.filter((id) => calls.get(id)?.every(({ outcome }) => outcome.type === 'fail') ?? true);
  const swapped = end.effects.flatMap((list) => {
    const ids = list.filter((id) => end.moved?.has(id) !== true);
    return ids.flatMap((id, index) => {
      const earlier = ids.slice(index + 1).find((other) => precedes(other, id, calls));
      return earlier === undefined ? [] : [anomaly('overtaken', id, earlier)];
    });
  });
  return {
    'no-message-is-lost': verdictOf(lost.map((id) => anomaly('lost', id))),
    'effect-happens-once': verdictOf(repeated.map((id) => anomaly('repeated', id))),
    'refused-message-never-runs': verdictOf(refused.map((id) => anomaly('refused', id))),
    'group-runs-in-order': verdictOf(swapped),
  };
}

/** Reports whether message `a` was certainly enqueued before message `b`, in the same group. */
function precedes(a: string, b: string, calls: ReadonlyMap<string, readonly EnqueueOperation[]>): boolean {
  const [ofA = [], ofB = []] = [calls.get(a), calls.get(b)];
  const [groupA, groupB] = [
    ofA[0]?.input.find(({ id }) => id === a)?.group,
    ofB[0]?.input.find(({ id }) => id === b)?.group,
  ];
  if (groupA === undefined || groupA !== groupB) return false;
  const place = ({ input }: EnqueueOperation, wanted: string): number => input.findIndex(({ id }) => id === wanted);
  return ofB.every((later) =>
    ofA.some((call) =>
      call === later
        ? place(call, a) < place(call, b)
        : call.outcome.type === 'ok' && call.outcome.at < later.invokedAt,
    ),
  );
}
