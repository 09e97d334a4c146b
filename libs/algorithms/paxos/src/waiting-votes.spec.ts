import type { ReplicaId } from './ballot';
import type { Message } from './messages';
import { Group } from './testing/group';

/** Returns a group whose leader has proposed a value, and a vote for it. No vote has arrived, and the followers have received the value. */
function afterAccepts(count = 3): {
  group: Group;
  vote: Message;
  canWait: (at: ReplicaId, from: ReplicaId) => boolean;
} {
  const group = new Group(count, { messaging: 'thrifty' }).elect(1);
  group.propose(1, 'a');
  const vote = group.pool.find(({ message }) => message.kind === 'accepted')?.message as Message;
  group.run(({ message }) => message.kind === 'accept');
  return { group, vote, canWait: (at, from) => group.replica(at).canWait(from, vote) };
}

describe('a vote may wait for the next input', () => {
  it("if it is the leader's own and the first, but not if it completes the quorum", () => {
    const { group, vote, canWait } = afterAccepts();
    expect(canWait(1, 1)).toBe(true);
    group.receive(1, 2, vote);
    expect(canWait(1, 1)).toBe(false);
  });

  it('not if it comes from a peer for an open proposal, because several waiting votes could form a quorum', () => {
    expect(afterAccepts(5).canWait(1, 2)).toBe(false);
  });

  it("not if the value is chosen, and its delivery waits for the replica's own disk", () => {
    const { group, vote, canWait } = afterAccepts();
    expect(canWait(2, 2)).toBe(true);
    for (const from of [2, 3]) group.receive(1, from, vote);
    expect(canWait(1, 1)).toBe(false);
    group.receive(2, 1, { kind: 'chosen', ballot: group.replica(1).promised, chosenThrough: 2 });
    expect(canWait(2, 2)).toBe(false);
  });

  it('if its value is delivered, because a tick follows; but not while a transfer of leadership waits for progress', () => {
    const { group, vote, canWait } = afterAccepts();
    for (const from of [1, 2]) group.receive(1, from, vote);
    expect([canWait(1, 3), group.replica(1).needsTicks]).toEqual([true, true]);
    group.transfer(1, 3);
    expect(canWait(1, 3)).toBe(false);
  });
});
