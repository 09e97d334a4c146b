import type { Settled } from './effects';
import { Leadership, type LeaderParts } from './leadership';
import type { PhaseOneResult } from './phase-one';
import { formatValue } from './testing/format';
import { Group } from './testing/group';

/**
 * Simulates a value that is chosen only after two leader changes:
 * 1. Leader r1 votes for its own value, which reaches no other replica.
 * 2. r2 becomes leader and receives a read.
 * 3. r2 stops. r3 becomes leader, finds r1's vote, and proposes the value again.
 */
function voteOfADeposedLeader(): { readonly read: Settled | undefined; readonly takesEffect: string } {
  const group = new Group(3).elect(1);
  group.propose(1, 'late');
  group.pool = group.pool.filter(({ from, to }) => from === 1 && to === 1);
  for (const id of [2, 3]) group.step(id, { kind: 'leader-lost' });
  group.pool = group.pool.filter(({ from, to, message }) => to !== 1 && !(from === 3 && message.kind === 'pre-vote'));
  const { token } = group.read(2);
  group.run(({ from, to, message }) => from !== 1 && to !== 1 && message.kind !== 'accept');

  group.receive(1, 3, { kind: 'nack', ballot: group.replica(1).promised, promised: group.replica(3).promised });
  group.elect(3, 1, 3);
  expect(group.replica(3).leads).toBe(true);
  return { read: group.outcome(token), takesEffect: formatValue(group.delivered.get(3)?.get(2) ?? []) };
}

describe('a leader without a chosen value of its own', () => {
  afterEach(() => jest.restoreAllMocks());

  it('serves no reads, because an unknown value may still take effect', () => {
    const { read, takesEffect } = voteOfADeposedLeader();
    expect(takesEffect).toBe('late@1.1');
    expect(read).toBeUndefined();
  });

  // Plants a bug, to show that the rule is needed: a new leader serves reads before its own first value is delivered.
  it('would serve a stale read if it waited only for the values from phase 1', () => {
    jest.spyOn(Leadership.prototype, 'recovered', 'get').mockImplementation(function (this: Leadership) {
      const { parts, found } = this as unknown as { parts: LeaderParts; found: PhaseOneResult };
      return parts.learner.chosenThrough >= found.lastFound;
    });
    const { read, takesEffect } = voteOfADeposedLeader();
    expect(takesEffect).toBe('late@1.1');
    expect(read).toMatchObject({ outcome: 'read-ready', instance: 1 });
  });
});
