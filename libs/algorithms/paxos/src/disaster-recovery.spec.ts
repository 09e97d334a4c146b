import { NO_BALLOT, type Instance } from './ballot';
import { changeTo, initialConfiguration } from './configuration';
import { withFencingBallot } from './fencing';
import type { Value } from './messages';
import type { ReplicaRecord } from './records';
import { survivingEntries } from './disaster-recovery';
import { formatValue } from './testing/format';
import { ballot, value } from './testing/values';

const voted = (instance: Instance, by: string, what: Value): ReplicaRecord => ({
  kind: 'voted',
  instance,
  ballot: ballot(by),
  value: what,
});
const learned = (instance: Instance, what: Value): ReplicaRecord => ({ kind: 'learned', instance, value: what });

/** Formats the log entries that disaster recovery salvages from one disk. `!` marks an entry known to be chosen. */
function left(records: readonly ReplicaRecord[], store = { appliedThrough: 0, term: NO_BALLOT }): string[] {
  return survivingEntries(records, store).map(
    ({ instance, commands, learned: known }) => `${instance}: ${formatValue(commands)}${known ? '!' : ''}`,
  );
}

// Lamport, "Paxos Made Simple", §2.2, phase 2(a): the proposer must take the value of the highest-numbered proposal that the quorum has
// accepted.
it('a surviving disk yields learned values first, and otherwise the latest vote', () => {
  const records = [
    voted(1, '1.1', value('old')),
    voted(2, '1.1', value('lost')),
    voted(1, '2.2', value('new')),
    learned(2, value('won')),
    voted(3, '2.2', value('last')),
  ];
  expect(left(records)).toEqual(['1: new', '2: won!', '3: last']);
});

it('the result starts after the applied instances, and ends before the first gap', () => {
  const records = [1, 2, 3, 5].map((instance) => voted(instance, '1.1', value(`v${instance}`)));
  expect(left(records, { appliedThrough: 1, term: NO_BALLOT })).toEqual(['2: v2', '3: v3']);
  expect(left(records, { appliedThrough: 3, term: NO_BALLOT })).toEqual([]);
});

it('votes that were copied before a truncation are found', () => {
  const kept: ReplicaRecord = { kind: 'copied-vote', instance: 1, ballot: ballot('1.1'), value: value('kept') };
  expect(left([{ kind: 'promised', ballot: ballot('3.3') }, kept])).toEqual(['1: kept']);
});

it('values of a deposed leader and configuration changes have no commands', () => {
  const change = changeTo(initialConfiguration([{ replicaId: 1 }]));
  const records = [
    voted(1, '3.3', withFencingBallot([Buffer.from('late')], ballot('1.1'))),
    voted(2, '3.3', change),
    voted(3, '3.3', withFencingBallot([Buffer.from('own')], ballot('3.3'))),
  ];
  expect(left(records, { appliedThrough: 0, term: ballot('2.2') })).toEqual(['1: no-op', '2: no-op', '3: own']);
  expect(survivingEntries(records, { appliedThrough: 0, term: NO_BALLOT }).at(-1)?.term).toEqual(ballot('3.3'));
});
