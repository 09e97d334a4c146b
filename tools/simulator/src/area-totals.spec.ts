import { addRun, type AreaTotals, emptyTotals, shortfallsOf } from './area-totals';

const SUMS = { virtualSeconds: 1, events: 1, cpuSeconds: 1, acknowledged: 1, unknown: 0, leaderChanges: 0 };
const RUN = { ...SUMS, seed: 1, digest: '', faults: {}, states: {}, fault: undefined, trace: [] };
const SLOW = { by: 'floor', name: 'seed-floor', message: '' } as const;

function totalsOf({ seeds, slow }: { seeds: number; slow: number }) {
  const totals = emptyTotals();
  for (let seed = 1; seed <= seeds; seed++) addRun(totals, { ...RUN, seed, fault: seed <= slow ? SLOW : undefined });
  return totals;
}

it('an area may have one slow seed in fifty', () => {
  expect(shortfallsOf(totalsOf({ seeds: 8, slow: 1 }), [])).toEqual([]);
  expect(shortfallsOf(totalsOf({ seeds: 100, slow: 2 }), [])).toEqual([]);
  expect(shortfallsOf(totalsOf({ seeds: 100, slow: 3 }), [])).toEqual([
    'clients did too little in 3 of 100 seeds: 1, 2, 3',
  ]);
});

it('a rare state counts if an earlier step of a campaign has reached it', () => {
  const earlier = emptyTotals();
  addRun(earlier, { ...RUN, states: { a: 1 } });
  const totals = JSON.parse(JSON.stringify(earlier)) as AreaTotals;
  addRun(totals, { ...RUN, states: { b: 1 } });
  expect(shortfallsOf(totals, ['a', 'b', 'c'])).toEqual(['no seed reached the rare state c']);
});
