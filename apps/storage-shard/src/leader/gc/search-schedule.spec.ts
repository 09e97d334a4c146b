import { SearchSchedule } from './search-schedule';

const HOUR_US = 3_600_000_000;

function afterFirstSearch(): SearchSchedule {
  const schedule = new SearchSchedule();
  expect(schedule.isDue(0, false)).toBe(true);
  schedule.searched(0, 10n, 1_000);
  return schedule;
}

function afterSecondSearch(): SearchSchedule {
  const schedule = afterFirstSearch();
  schedule.advance(10n, 10n, 0);
  schedule.searched(0, 10n, 1_000);
  return schedule;
}

it('versions from before a restart cause a search once the safe point has passed them', () => {
  const schedule = afterFirstSearch();
  schedule.advance(9n, 10n, 0);
  expect(schedule.isDue(HOUR_US, true)).toBe(false);
  schedule.advance(10n, 10n, 0);
  expect(schedule.isDue(0, false)).toBe(true);
});

it('a search is due once the safe point has passed a quarter as many writes as the history has versions', () => {
  const schedule = afterSecondSearch();
  schedule.advance(10n, 20n, 249);
  expect(schedule.isDue(HOUR_US, true)).toBe(false);
  schedule.advance(20n, 30n, 250);
  expect(schedule.isDue(0, false)).toBe(false);
  schedule.advance(30n, 30n, 250);
  expect(schedule.isDue(0, false)).toBe(true);
});

it('one write causes a search later, or at once on a full disk', () => {
  const schedule = afterSecondSearch();
  schedule.advance(20n, 20n, 1);
  expect([schedule.isDue(0, false), schedule.isDue(HOUR_US, false), schedule.isDue(0, true)]).toEqual([
    false,
    true,
    true,
  ]);
});
