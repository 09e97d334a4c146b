import { SMALL_CASES, smallCase } from './small-cases';

function casesOf(seeds: number): Set<string> {
  const cases = Array.from({ length: seeds }, (_, index) => smallCase(index + 1));
  return new Set(cases.map(({ faults, placement }) => JSON.stringify([faults, placement])));
}

it('the seeds of the gate are different cases', () => {
  expect(casesOf(SMALL_CASES).size).toBe(SMALL_CASES);
});

it('the seeds of a campaign have every fault on every link and machine, with every placement', () => {
  // Six directed links with four faults, and three machines with eighteen, each with three oracles and four placements of the leaders.
  expect(casesOf(6 * SMALL_CASES).size).toBe((6 * 4 + 3 * 18) * 3 * 4);
});
