import { Events } from './events';
import { HOUR_MS } from './history';

const ledBy = (...leaders: string[]) => leaders.map((leader) => ({ leader, voters: [], learners: [], bytes: 0 }));

describe('events', () => {
  it('name a node that falls silent or returns, but not the first sight of a node', () => {
    const events = new Events();
    events.healthChanged('a', 'unknown', 'silent', 1);
    events.healthChanged('a', 'silent', 'not-ready', 2);
    events.healthChanged('a', 'not-ready', 'up', 3);
    events.healthChanged('a', 'up', 'silent', 4);
    expect(events.newestFirst(5).map(({ kind, timeMs }) => `${kind} ${timeMs}`)).toEqual(['silent 4', 'back 2']);
  });

  it('join the shards that one node takes from another', () => {
    const events = new Events();
    events.shardsChanged(ledBy('a', 'a', 'c'), ledBy('b', 'a', 'c'), 1_000);
    events.shardsChanged(ledBy('b', 'a', 'c'), ledBy('b', 'b', 'c'), 2_000);
    expect(events.newestFirst(2_000)).toEqual([
      { kind: 'took-shards', node: 'b', previous: 'a', count: 2, timeMs: 1_000 },
    ]);
  });

  it('are the newest hundred of the last hour', () => {
    const events = new Events();
    for (let timeMs = 1; timeMs <= 1_000; timeMs++) events.healthChanged('a', 'up', 'silent', timeMs);
    expect(events.newestFirst(1_000).at(-1)?.timeMs).toBe(901);
    expect(events.newestFirst(1_000 + HOUR_MS)).toHaveLength(1);
  });
});
