import type { Mutant } from './mutant';

const LEADER = 'apps/storage-shard/src/leader/writes/increments.ts';
const PLANNER = 'apps/storage-shard/src/leader/writes/increment-planner.ts';
const PLANNED = 'apps/storage-shard/src/leader/writes/planned-increment.ts';
const SPEC = 'apps/storage-shard/src/leader/writes/increments.spec.ts';

export const INCREMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'increment-trusts-its-guess',
    area: 'increments',
    breaks: 'An increment commits only over the record on which it was planned.',
    file: PLANNED,
    find: '{ key: write.key, version: before.version }',
    replace: 'write.checks[0]',
  },
  {
    name: 'repeated-increment-is-declined',
    area: 'increments',
    breaks: 'A repeat gets the stored results.',
    file: LEADER,
    find: 'return answerOf(session, []);',
    replace:
      "return answerOf({ ...session, results: session.results.map(() => ({ outcome: 'mismatch', number: 0 })) }, []);",
  },
  {
    name: 'increment-is-refused-on-a-guess',
    area: 'increments',
    breaks: 'A refusal counts only if apply has confirmed the record.',
    file: PLANNED,
    find: 'appliedOf(stored)',
    replace: "planned?.kind === 'refusal' && planned.before ? 'refused' : appliedOf(stored)",
  },
  {
    name: 'leader-ignores-the-condition',
    area: 'increments',
    breaks: 'The leader adds only to a record that matches the condition.',
    file: PLANNER,
    find: '!matches(condition, record)',
    replace: 'false',
  },
  {
    name: 'record-increment-drops-the-deadline',
    area: 'increments',
    breaks: 'An increment keeps the deadline of its record.',
    file: PLANNER,
    find: 'expiry: { deadline: row.deadline }',
    replace: 'expiry: {}',
  },
  {
    name: 'repeated-increment-reads-the-present',
    area: 'increments',
    breaks: 'After a lost answer, the client reads the record at the timestamp of its increment.',
    file: 'libs/sdk/src/collections/writes/increment.ts',
    find: 'store.reader, ts,',
    replace: 'store.reader, await store.timestamps.nextFor(call),',
  },
  {
    name: 'unread-increment-counts-as-failed',
    area: 'increments',
    breaks: 'An increment that has taken effect never ends in a definite error.',
    file: 'libs/sdk/src/collections/writes/increment.ts',
    find: 'if (!(cause instanceof SynodError)) throw cause;',
    replace: 'throw cause;',
  },
  {
    name: 'increment-latches-only-its-record',
    area: 'increments',
    breaks: 'An increment latches the index entries that it changes.',
    file: LEADER,
    find: 'keysOf(plans).written;',
    replace: 'plans.map(({ write }) => keyText(write.key));',
    test: { file: SPEC, title: 'the old and the new index entry are latched before the timestamp is taken' },
  },
  {
    name: 'increment-builds-on-a-reused-timestamp',
    area: 'increments',
    breaks: 'A timestamp that the shard rejects names no planned record.',
    file: LEADER,
    find: 'firstTs > this.state.highestTs',
    replace: 'true',
    test: { file: SPEC, title: 'no increment builds on a timestamp that the oracle has issued twice' },
  },
];
