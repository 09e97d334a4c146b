import { Group } from './testing/group';

/** Creates a group, and runs it until its leader has delivered a value. */
function afterOneValue(): Group {
  const group = new Group(3, { messaging: 'thrifty' }).elect(1);
  group.propose(1, 'a');
  return group.run();
}

const progress = (group: Group): number[] => group.replicas.map(({ chosenThrough }) => chosenThrough);

describe('a thrifty leader', () => {
  it('announces a chosen value in its next accept', () => {
    const group = afterOneValue();
    expect(progress(group)).toEqual([2, 1, 1]);
    group.propose(1, 'b');
    expect(progress(group.run())).toEqual([3, 2, 2]);
  });

  it('announces at the next tick if no accept follows, and then needs no more ticks', () => {
    const group = afterOneValue();
    expect(group.replica(1).needsTicks).toBe(true);
    group.tick(1);
    expect(progress(group.run())).toEqual([2, 2, 2]);
    expect(group.replica(1).needsTicks).toBe(false);
  });

  it('announces with a read, so that a follower reaches the read index without delay', () => {
    const group = afterOneValue();
    group.read(1);
    expect(progress(group.run())).toEqual([2, 2, 2]);
  });

  it('announces nothing for a local read, unless the read of a follower joins', () => {
    const group = afterOneValue();
    group.step(1, { kind: 'read', token: 100, local: true });
    expect(progress(group.run())).toEqual([2, 1, 1]);
    expect(group.outcome(100)?.outcome).toBe('read-ready');
    group.step(1, { kind: 'read', token: 101, local: true });
    group.step(1, { kind: 'read', token: 102 });
    expect(progress(group.run())).toEqual([2, 2, 2]);
  });

  it('asks only a majority to confirm a read, once it knows the fastest members', () => {
    const group = afterOneValue();
    group.read(1);
    const { effects } = group.runAmong(1, 3).read(1);
    expect(effects.sendNow).toMatchObject([{ to: 3, message: { kind: 'confirm' } }]);
  });

  it('asks the member that its host prefers, and the others after a tick', () => {
    const group = afterOneValue();
    group.read(1);
    expect(group.runAmong(1, 3).replica(1).quickestMember).toBe(3);
    const { sendNow } = group.step(1, { kind: 'read', token: 100, prefer: 2 });
    expect(sendNow).toMatchObject([{ to: 2, message: { kind: 'confirm' } }]);
    expect(group.runAmong(1, 3).outcome(100)).toBeUndefined();
    group.tick(1);
    expect(group.runAmong(1, 3).outcome(100)?.outcome).toBe('read-ready');
  });

  it('ignores a preferred member with which it has no quorum', () => {
    const group = new Group(5, { messaging: 'thrifty' }).elect(1);
    group.read(1);
    const { sendNow } = group.runAmong(1, 4, 5).step(1, { kind: 'read', token: 100, prefer: 2 });
    expect(sendNow.map(({ to }) => to)).toEqual([4, 5]);
  });

  it('transfers leadership without waiting for a tick', () => {
    const group = afterOneValue();
    group.transfer(1, 2);
    expect(group.run().replica(2).leads).toBe(true);
  });

  it('removes a member without waiting for a tick', () => {
    const group = afterOneValue();
    group.change(1, [1, 2]);
    expect(group.run().replica(2).configuration.members).toHaveLength(2);
  });
});
