import type { ReplicaId } from './ballot';
import { leaseTerms } from './leader-lease';
import { DEFAULT_LIMITS, type ReplicaOptions } from './options';
import { formatConfiguration, formatValue } from './testing/format';
import { Group } from './testing/group';

/** Returns a group of the voters 1, 2 and 3, with the learner 4. Replica 1 leads. */
function withLearner(options: Partial<ReplicaOptions> = {}): Group {
  const group = new Group(3, options);
  for (const id of [1, 2, 3]) group.step(id, { kind: 'time', nowUs: 0 });
  group.elect(1).changeTo(1, '1,2,3,4?');
  group.run().join(1, options);
  group.step(4, { kind: 'time', nowUs: 0 });
  return settle(group, 1, 2, 3, 4);
}

/** Returns a group in which 4 replaces 3. All replicas know the joint configuration, but the leader has not proposed its end. */
function inJoint(options: Partial<ReplicaOptions> = {}): Group {
  const group = withLearner(options);
  group.changeTo(1, '1,2,3-,4+');
  group.run(({ from, to, message }) => from === to || message.kind !== 'chosen-reply');
  expect([1, 2, 3, 4].map((id) => membersAt(group, id))).toEqual(Array(4).fill('members-2(1,2,3-,4+)'));
  return group;
}

/** Lets the given replicas exchange messages, and repeat the lost ones. */
function settle(group: Group, ...ids: ReplicaId[]): Group {
  for (let round = 0; round < 3; round++) {
    for (const id of ids) group.tick(id, DEFAULT_LIMITS.retransmitTicks);
    group.runAmong(...ids);
  }
  return group;
}

/** Delivers the messages among the given replicas, except the progress reports that would let the leader end the joint configuration. */
function runInJoint(group: Group, ids: readonly ReplicaId[]): void {
  group.run(({ from, to, message }) => ids.includes(from) && ids.includes(to) && message.kind !== 'chosen-reply');
}

function membersAt(group: Group, id: ReplicaId): string {
  return formatConfiguration(group.replica(id).configuration);
}

/** Sets of replicas that include replica 1, and whether each set is a quorum of `1,2,3-,4+`. */
const SETS: [ReplicaId[], boolean][] = [
  [[1, 2], true],
  [[1, 3], false],
  [[1, 4], false],
  [[1, 3, 4], true],
];

// Ongaro, "Consensus: Bridging Theory and Practice", §4.3.
describe('in a joint configuration, both majorities', () => {
  it.each(SETS)('choose a value (%j: %s)', (ids, isQuorum) => {
    const group = inJoint();
    group.tick(1, DEFAULT_LIMITS.electionTicks);
    const { token } = group.propose(1, 'x');
    runInJoint(group, ids);
    expect(group.outcome(token)?.outcome).toBe(isQuorum ? 'chosen' : undefined);
  });

  it.each(SETS)('confirm a read (%j: %s)', (ids, isQuorum) => {
    const group = inJoint();
    const { token } = group.read(1);
    runInJoint(group, ids);
    expect(group.outcome(token)?.outcome).toBe(isQuorum ? 'read-ready' : undefined);
  });

  it.each(SETS)('grant a lease (%j: %s)', (ids, isQuorum) => {
    const group = inJoint({ leases: leaseTerms(1_000_000, 0) });
    group.read(1);
    runInJoint(group, ids);
    expect(group.outcome(group.read(1).token)?.outcome).toBe(isQuorum ? 'read-ready' : undefined);
  });

  it.each(SETS)('keep the leader in office (%j: %s)', (ids, isQuorum) => {
    const group = inJoint();
    group.read(1);
    runInJoint(group, ids);
    group.tick(1, DEFAULT_LIMITS.electionTicks);
    expect(group.replica(1).role).toBe(isQuorum ? 'leader' : 'follower');
  });

  it.each([
    [[2, 3], false],
    [[2, 4], false],
    [[2, 3, 4], true],
  ])('grant a pre-vote (%j: %s)', (ids, isQuorum) => {
    const group = inJoint();
    const { round } = group.replica(2).promised;
    group.elect(2, ...ids);
    expect(group.replica(2).promised.round > round).toBe(isQuorum);
  });

  it.each([
    [[2, 3], false],
    [[2, 4], false],
    [[2, 3, 4], true],
  ])('complete phase 1 (%j: %s)', (ids, isQuorum) => {
    const group = inJoint();
    group.receive(2, 1, { kind: 'take-over', ballot: group.replica(1).promised });
    runInJoint(group, ids);
    expect(group.replica(2).role).toBe(isQuorum ? 'leader' : 'candidate');
  });
});

it('a candidate with a majority of the new voters waits for a majority of the old voters', () => {
  const group = inJoint();
  group.receive(2, 1, { kind: 'take-over', ballot: group.replica(1).promised });
  runInJoint(group, [2, 4]);
  expect(group.replica(2).role).toBe('candidate');
  expect(settle(group, 2, 3, 4).replica(2).role).toBe('leader');
});

describe('the replacement of a voter', () => {
  it('ends by itself, without the old voter', () => {
    const group = withLearner();
    const token = group.changeTo(1, '1,2,3-,4+');
    group.runAmong(1, 2, 4);
    expect(group.outcome(token)?.outcome).toBe('chosen');
    expect([1, 2, 4].map((id) => membersAt(group, id))).toEqual(Array(3).fill('members-3(1,2,3?,4)'));
  });

  it('ends although the new voter is lost', () => {
    const group = withLearner();
    group.changeTo(1, '1,2,3!,4+');
    group.runAmong(1, 2);
    expect(membersAt(group, 2)).toBe('members-3(1,2,4)');
  });

  it.each([2, 3, 4])('is finished by replica %i if the leader dies', (id) => {
    const group = settle(inJoint().elect(id, 2, 3, 4), 2, 3, 4);
    expect(membersAt(group, 4)).toBe('members-3(1,2,3?,4)');
    expect([2, 4].filter((each) => group.replica(each).leads)).toHaveLength(1);
  });

  it('makes a leader that is the old voter name a successor', () => {
    const group = withLearner();
    group.changeTo(1, '1-,2,3,4+');
    group.run();
    expect(membersAt(group, 1)).toBe('members-3(1?,2,3,4)');
    expect([1, 2, 3, 4].filter((id) => group.replica(id).leads)).toEqual([2]);
  });

  // Invariant `removed-is-not-needed`.
  it('does not end until a majority of the new voters has every chosen value', () => {
    const group = withLearner();
    group.propose(1, 'known to 1 and 3');
    group.changeTo(1, '1,2,3!,4+');
    group.runAmong(1, 3);
    group.tick(1, DEFAULT_LIMITS.retransmitTicks);
    group.run(({ to, message }) => to !== 2 && message.kind !== 'catch-up');
    expect(membersAt(group, 1)).toBe('members-2(1,2,3!,4+)');
    settle(group, 1, 3, 4);
    expect(membersAt(group, 1)).toBe('members-3(1,2,4)');
    expect(formatValue(group.delivered.get(4)!.get(3)!)).toContain('known to 1 and 3');
  });

  it('holds writes back for at most one election timeout while the new voters lag', () => {
    const group = inJoint();
    const { token } = group.propose(1, 'x');
    runInJoint(group, [1, 2, 3, 4]);
    expect(group.outcome(token)).toBeUndefined();
    group.tick(1, DEFAULT_LIMITS.electionTicks);
    runInJoint(group, [1, 2, 3, 4]);
    expect(group.outcome(token)?.outcome).toBe('chosen');
  });

  it('excludes other changes', () => {
    const group = inJoint();
    const token = group.changeTo(1, '1,2,3,4');
    settle(group, 1, 2, 3, 4);
    expect(group.outcome(token)?.outcome).toBe('conflict');
  });
});
