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

  it('confirms as many reads side by side as its host allows, each by a round of its own', () => {
    const group = afterOneValue();
    const asks = (token: number) =>
      group.step(1, { kind: 'read', token, local: true, roundsMax: 2 }).sendNow.length > 0;
    expect([100, 101, 102].map(asks)).toEqual([true, true, false]);
    group.step(1, {
      kind: 'receive',
      from: 2,
      message: { kind: 'confirmed', ballot: group.replica(1).promised, round: 1 },
    });
    expect([100, 101, 102].map((token) => group.outcome(token)?.outcome)).toEqual(['read-ready', undefined, undefined]);
    expect(group.run().outcome(102)?.outcome).toBe('read-ready');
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
