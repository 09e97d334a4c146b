import { SearchSchedule } from './search-schedule';

const HOUR_US = 3_600_000_000;

function afterFirstSearch(young: number): SearchSchedule {
  const schedule = new SearchSchedule();
  expect(schedule.isDue(0, false)).toBe(true);
  schedule.searched(0, 10n, { kept: 1_000, young });
  return schedule;
}

it('a search is due once the floor has passed a quarter as many writes as the shard has versions', () => {
  const schedule = afterFirstSearch(0);
  schedule.advance(10n, 20n, 249);
  expect(schedule.isDue(HOUR_US, true)).toBe(false);
  schedule.advance(20n, 30n, 250);
  expect(schedule.isDue(0, false)).toBe(false);
  schedule.advance(30n, 30n, 250);
  expect(schedule.isDue(0, false)).toBe(true);
});

it('one write from before a restart causes a search later, or at once on a full disk', () => {
  const schedule = afterFirstSearch(1);
  schedule.advance(10n, 10n, 0);
  expect([schedule.isDue(0, false), schedule.isDue(HOUR_US, false), schedule.isDue(0, true)]).toEqual([
    false,
    true,
    true,
  ]);
});
