import type { LockTable } from '../rows/lock-table';
import { reachesInto } from './ownership';
import type { SpanRow } from './span-row';
import type { SplitStep } from './split-steps';

/** Returns the span row after a step of a split; undefined if the step has no effect. */
export function afterStep(row: SpanRow | undefined, step: SplitStep, locks: LockTable): SpanRow | undefined {
  if (step.kind === 'inherit') {
    if (row?.kind === 'owner') return undefined;
    // Invariant `copies-never-go-back`: a late request, or one of a deposed leader, has older values.
    return step.asOf < (row?.asOf ?? 0) ? undefined : step.next;
  }
  if (row?.kind === 'receiver') return undefined;
  if (step.kind === 'begin') {
    const { child, kept, given } = step;
    const owner = row ?? {
      kind: 'owner',
      span: { start: kept.start, end: given.end },
      children: [],
      origin: undefined,
      split: undefined,
    };
    if (owner.split !== undefined || owner.span.end !== given.end) return undefined;
    return { ...owner, split: { child, span: given, phase: 'copying', journalCount: 0 } };
  }
  if (row?.split?.child !== step.child) return undefined;
  const { span, children, split } = row;
  switch (step.kind) {
    case 'commit':
      if (split.phase !== 'copying' || [...locks.all()].some((held) => reachesInto(split.span, held))) return undefined;
      return {
        ...row,
        span: { start: span.start, end: split.span.start },
        children: [...children, split.child],
        split: { ...split, phase: 'committed' },
      };
    case 'purge':
      return split.phase === 'copying' ? undefined : { ...row, split: { ...split, phase: 'purging' } };
    case 'end':
      return split.phase === 'purging' ? { ...row, split: undefined } : undefined;
  }
}
