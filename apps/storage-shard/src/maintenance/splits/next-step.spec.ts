import type { Progress, Split } from '../../state/splits/span-row';
import { type ChildView, type NextStep, nextStep, type ParentView } from './next-step';

const span = { start: 'm', end: 'z' };

/** Returns a parent whose journal has 10 entries. */
function parentIn(phase: Split['phase']): ParentView {
  return { split: { child: 17, span, phase, journalCount: 10 }, isDisputed: false, isChildFull: false };
}

function receiver(progress: Partial<Progress>): ChildView {
  return { row: { kind: 'receiver', asOf: 8, nextRow: undefined, journalCount: 0, ...progress } };
}

const [copying, committed, purging] = [parentIn('copying'), parentIn('committed'), parentIn('purging')];
const halfCopied = receiver({ nextRow: Buffer.of(32) });
const behind = { ...receiver({ journalCount: 7 }), changesAsOf: 8 };
const caughtUp = { ...receiver({ journalCount: 8 }), changesAsOf: 8 };
const owner: ChildView = { row: { kind: 'owner', span, children: [], origin: undefined, split: undefined } };

it.each<[string, ParentView, ChildView | undefined, NextStep['kind']]>([
  ['a new leader asks the child', copying, undefined, 'ask-child'],
  ['a new leader asks the child after the commit too', committed, undefined, 'ask-child'],
  ['an unfinished copy goes on', copying, halfCopied, 'copy'],
  ['the changes follow the copy', copying, receiver({}), 'send-changes'],
  ['a child that is behind gets more changes', copying, behind, 'send-changes'],
  ['the parent commits when the child lacks only the changes of one round trip', copying, caughtUp, 'commit'],
  ['a child that caught up in an earlier run gets changes first', copying, { row: caughtUp.row }, 'send-changes'],
  ['the parent never commits during the copy', copying, { ...halfCopied, changesAsOf: 0 }, 'copy'],
  ['the rest of the journal follows the commit', committed, caughtUp, 'send-changes'],
  [
    'a child with all rows still needs the handover',
    committed,
    receiver({ asOf: 10, journalCount: 10 }),
    'send-changes',
  ],
  ['a child that owns its span is published', committed, owner, 'publish'],
  ['a purge needs no answer of the child', purging, undefined, 'purge'],
  ['newer rows at the child make the leader confirm itself', copying, receiver({ asOf: 11 }), 'confirm-leadership'],
  ['a dispute stops the copy', { ...copying, isDisputed: true }, halfCopied, 'wait'],
  ['a dispute stops the handover', { ...committed, isDisputed: true }, caughtUp, 'wait'],
  ['a dispute does not stop the publication', { ...committed, isDisputed: true }, owner, 'publish'],
  ['a full disk stops the copy', { ...copying, isChildFull: true }, halfCopied, 'wait'],
  ['a full disk stops the commit', { ...copying, isChildFull: true }, caughtUp, 'wait'],
  ['a full disk does not stop the handover', { ...committed, isChildFull: true }, caughtUp, 'send-changes'],
])('%s', (_name, parent, child, kind) => {
  expect(nextStep(parent, child).kind).toBe(kind);
});
