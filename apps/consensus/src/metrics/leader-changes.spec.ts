import { LeaderChanges } from './leader-changes';

it('counts each new leader, also if the same member leads again after a time without a leader', () => {
  let leader: string | undefined;
  const changes = new LeaderChanges(() => leader);
  const counts: number[] = [];
  for (leader of [undefined, 'n1', 'n1', 'n2', undefined, 'n2']) {
    changes.leaderChanged();
    counts.push(changes.count);
  }
  expect(counts).toEqual([0, 1, 1, 2, 2, 3]);
});
