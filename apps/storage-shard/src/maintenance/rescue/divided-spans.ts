import { type Span, spanOfRoot } from '@synod/messages';
import type { ShardId } from '@synod/two-phase-commit';
import { windowOf } from '../../state/splits/ownership';
import type { ShardCopy } from './shard-copy';
import type { Copies } from './torn-transactions';

/**
 * Gives every key to one copy, although the copies may stand at different steps of their splits. A child has its span once its own copy
 * shows the handover. Until then the span stays with the parent, whose rows are whole until their purge begins.
 */
export function divideSpans(copies: Copies, hashedCount: number): void {
  const spans = new Map([...copies.values()].map((copy) => [copy, widestSpanOf(copy, hashedCount)]));
  const starts = [...spans.values()].flatMap((span) => span?.start ?? []).sort();
  for (const [copy, span] of spans) {
    if (span === undefined) {
      copy.showOnly(() => false);
      continue;
    }
    const end = starts.find((start) => start > span.start && start < span.end) ?? span.end;
    if (end !== span.end || copy.machine.ownership.row !== undefined)
      copy.showOnly(windowOf({ start: span.start, end }));
  }
}

/** Returns the children that may have rows which no copy has. A copy of such a child, if there is one, is from before its handover. */
export function lostChildren(copies: Copies): ShardId[] {
  return [...copies.values()].flatMap(({ machine: { ownership } }) => {
    const isKept = (child: ShardId): boolean =>
      copies.has(child) && ownership.split?.child === child && ownership.split.phase !== 'purging';
    return (ownership.owner?.children ?? []).filter(
      (child) => copies.get(child)?.machine.ownership.owner === undefined && !isKept(child),
    );
  });
}

/** Returns the keys whose rows a copy has; undefined for a child before its handover. */
function widestSpanOf({ shard, machine }: ShardCopy, hashedCount: number): Span | undefined {
  const { owner, split } = machine.ownership;
  if (owner === undefined) return shard > hashedCount ? undefined : spanOfRoot(shard, hashedCount);
  return split?.phase === 'committed' ? { start: owner.span.start, end: split.span.end } : owner.span;
}
