import { Leadership } from './leadership';
import type { Value } from './messages';
import { DEFAULT_LIMITS } from './options';
import { Group } from './testing/group';
import { formatValue } from './testing/format';

/**
 * Simulates a campaign by r1 after its removal from the group. Neither r1 nor r2 knows about the removal, and the two form a quorum of the
 * initial configuration.
 */
function returnOfAStaleMember(): { readonly atTheLeader: Value | undefined; readonly atTheStale: Value | undefined } {
  const group = new Group(3).elect(3);
  group.change(3, [1, 2, 3, 4]);
  group.run(({ to }) => to !== 1);
  group.join(3);
  group.change(3, [1, 2, 3, 4, 5]);
  group.tick(3, 5);
  group.run(({ to, message }) => to !== 1 && !(to === 2 && message.kind === 'chosen'));
  group.join(3);
  group.tick(3, 5);
  group.run(({ from, to }) => ![1, 2].includes(to) && ![1, 2].includes(from));
  group.change(3, [2, 3, 4, 5]);
  group.run(({ to, message }) => to > 2 && !(message.kind === 'chosen' && message.chosenThrough === 4));

  for (const id of [1, 2, 4, 5]) group.step(id, { kind: 'leader-lost' });
  group.pool = group.pool.filter(({ from }) => from === 1);
  group.propose(1, 'y');
  const reachable = (): void => void group.runAmong(1, 2, 4);
  reachable();
  for (let round = 0; round < 5; round++) {
    group.tick(1, 5);
    reachable();
  }
  return { atTheLeader: group.delivered.get(3)?.get(4), atTheStale: group.delivered.get(1)?.get(4) };
}

describe('a member that missed configuration changes and then campaigns', () => {
  afterEach(() => jest.restoreAllMocks());

  it('runs phase 1 again for each configuration that it meets, and finds the chosen value', () => {
    const { atTheLeader, atTheStale } = returnOfAStaleMember();
    expect(formatValue(atTheLeader!)).toBe('members-3(2,3,4,5)');
    expect(atTheStale).toEqual(atTheLeader);
  });

  // Plants a bug, to show that the rule is needed: two values are chosen for one instance.
  it('would choose a second value with the promises of the old quorum alone', () => {
    jest.spyOn(Leadership.prototype, 'isPrepared', 'get').mockReturnValue(true);
    const { atTheLeader, atTheStale } = returnOfAStaleMember();
    expect(formatValue(atTheLeader!)).toBe('members-3(2,3,4,5)');
    expect(formatValue(atTheStale!)).toBe('no-op@2.1');
  });
});

/**
 * Asks the leader r3 to remove the voter r2 while r1 still lacks the newest chosen value.
 * @returns the token of the request
 */
function theOneWhoKnowsLeaves(group: Group): number {
  group.propose(3, 'known to who leaves');
  group.run(({ to }) => to !== 1);
  const removal = group.change(3, [1, 3]);
  group.run(({ to, message }) => to !== 1 || (message.kind === 'accept' && message.instance === 3));
  return removal;
}

describe('a removed voter', () => {
  it('stays until a quorum of the remaining voters has everything that was chosen with it', () => {
    const group = new Group(3).elect(3);
    const removal = theOneWhoKnowsLeaves(group);
    expect(group.outcome(removal)).toBeUndefined();
    group.tick(3, 5);
    group.run();
    group.tick(1, 5);
    group.run();
    expect(group.outcome(removal)?.outcome).toBe('chosen');
    expect(formatValue(group.delivered.get(1)!.get(2)!)).toContain('known to who leaves');
  });

  it('can be removed even if it is lost', () => {
    const group = new Group(3).elect(3);
    const removal = group.change(3, [2, 3]);
    group.runAmong(2, 3);
    expect(group.outcome(removal)?.outcome).toBe('chosen');
  });
});

// Invariant `configuration-follows-the-log`.
it('the vote of a removed replica does not count for the first instance after its removal', () => {
  const group = new Group(3).elect(1);
  const removal = group.changeTo(1, '1,2');
  expect(group.run().outcome(removal)?.outcome).toBe('chosen');
  const { token } = group.propose(1, 'x');
  group.tick(1, DEFAULT_LIMITS.retransmitTicks);
  expect(group.runAmong(1, 3).outcome(token)).toBeUndefined();
  group.tick(1, DEFAULT_LIMITS.retransmitTicks);
  expect(group.runAmong(1, 2).outcome(token)?.outcome).toBe('chosen');
});
