import { Group } from './testing/group';

/** Returns a group in which leader 1 has marked the state of replica 3 as wrong, at instance 2. One more value is chosen. */
function marked(): Group {
  const group = new Group(3).elect(1);
  group.rebuild(1, 3);
  group.run().propose(1, 'after the mark');
  return group.run();
}

// Invariant `wrong-state-never-leads`.
describe('a voter whose state is marked as wrong', () => {
  it('keeps voting, but delivers nothing', () => {
    const group = marked();
    const { token } = group.propose(1, 'x');
    group.runAmong(1, 3);
    expect(group.outcome(token)?.outcome).toBe('chosen');
    expect(group.replica(3).chosenThrough).toBe(2);
  });

  it('elects another leader, but does not campaign', () => {
    const group = marked();
    expect(group.elect(3, 2, 3).replica(3).role).toBe('follower');
    group.tick(2, 5);
    expect(group.runAmong(2, 3).replica(2).leads).toBe(true);
  });

  it('asks the leader for a snapshot, and then continues as before', () => {
    const group = marked();
    expect(group.step(3, { kind: 'tick' }).needsSnapshot).toEqual([1]);
    const { chosenThrough: through, configuration, promised: term } = group.replica(1);
    group.step(3, { kind: 'snapshot-installed', through, configuration, term });
    expect(group.elect(3, 2, 3).replica(3).leads).toBe(true);
  });
});
