import { explore } from './explorer';
import type { Plan, Rule, Scope } from './model-state';

// The README has the same list of omitted rules and the violations that they cause.

/** T1 reads the key that T2 writes, and T2 reads the key that T1 writes. Without read validation, both can commit (write skew). */
const T1: Plan = { name: 't1', reads: ['a'], writes: ['b'] };
const T2: Plan = { name: 't2', reads: ['b'], writes: ['a'] };
const BOTH: Plan = { name: 'w', reads: [], writes: ['a', 'b'] };
const LOCAL: Plan = { name: 'local', reads: ['a'], writes: ['a'] };
const PUT: Plan = { name: 'put', reads: [], writes: ['a'], mutation: true };
const READER: Plan = { name: 'reader', reads: ['a', 'b'], writes: [] };

describe('every schedule is strictly serializable and leaves no locks', () => {
  it.each<[string, number, Scope]>([
    ['two conflicting transactions and a reader', 1_500, { plans: [T1, T2, READER] }],
    [
      'three shards',
      200,
      {
        plans: [
          { ...BOTH, reads: ['c'] },
          { ...T2, writes: ['c'] },
        ],
      },
    ],
    [
      'second attempts and recovery',
      15_000,
      { plans: [T1, T2].map((plan) => ({ ...plan, attempts: 2, recovered: true })) },
    ],
    ['a late copy from an earlier attempt', 3_000, { plans: [{ ...T1, attempts: 2, duplicates: 1 }, T2] }],
    ['a late copy of a one-shard commit', 700, { plans: [{ ...LOCAL, attempts: 2, duplicates: 1 }, T1] }],
    ['two coordinators of one attempt', 1_000, { plans: [{ ...T1, coordinators: 2 }, T2] }],
    [
      'a repeat in a session, and a leader change',
      4_000,
      { plans: [{ ...PUT, duplicates: 1 }, T1, READER], leaderChanges: 1 },
    ],
  ])('%s (at least %i states)', (_what, statesMin, scope) => {
    const found = explore(scope);
    expect([...found.violations]).toEqual([]);
    expect(found.states).toBeGreaterThan(statesMin);
  });
});

describe('clients notice if a rule is omitted', () => {
  const STALE = 'a read is not the newest at its place';
  const LOST = 'an acknowledged write is lost';

  it.each<[Rule, string, Plan[]]>([
    ['readers-wait-for-intents', STALE, [BOTH, READER]],
    ['readers-wait-for-latches', STALE, [BOTH, READER]],
    ['reads-are-validated', STALE, [T1, T2]],
    ['reads-are-locked', STALE, [T1, T2]],
    ['shard-timestamps-increase', STALE, [T1, PUT]],
    ['every-vote', LOST, [BOTH, T2]],
    ['recovery-asks-the-record', 'decision-never-changes', [{ ...BOTH, recovered: true }]],
    ['unlogged-refusal-is-final', 'an aborted write is visible', [{ ...LOCAL, duplicates: 1 }, T1]],
    ['one-effect-per-sequence', 'a write is applied twice', [{ ...PUT, duplicates: 1 }]],
  ])('%s: %s', (without, violation, plans) => {
    expect([...explore({ plans, without }).violations.keys()]).toContain(violation);
  });

  it('proposed-in-its-term: the shortest schedule has a read between the leader change and the old write', () => {
    const { violations } = explore({ plans: [PUT, READER], leaderChanges: 1, without: 'proposed-in-its-term' });
    const steps = ['put mutate loses its leader at 0', 'reader reads a', 'put mutate is applied at 0'];
    expect(violations.get(STALE)?.filter((step) => steps.includes(step))).toEqual(steps);
  });
});
