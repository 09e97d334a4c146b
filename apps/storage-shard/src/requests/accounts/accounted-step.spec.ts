import { Layout, type Spent } from '@synod/records';
import { AccountedStep } from './accounted-step';

const PAGE_OF_20 = { output: 'records', reverse: false, keep: 21 } as const;
const NOTHING = { matches: [], subtotals: [], count: 0, rejected: 0, sorted: 0, isGroupOpen: false };

function aStep(rejectedMax: number, result: object, earlier?: Spent): AccountedStep {
  const step = new AccountedStep(new Layout('logs'), earlier, () => ({ timeUs: 0, cpuUs: 0 }));
  step.ended(
    PAGE_OF_20,
    { wanted: 21, rejectedMax },
    { ...NOTHING, resume: { group: '', run: 0, place: '' }, ...result },
  );
  return step;
}

it.each([
  ['a page that is not full fails', 10_000, { rejected: 10_001, count: 19 }, true],
  ['a full page does not fail', 10_000, { rejected: 10_001, count: 20 }, false],
  ['an unfinished sort fails', 10_000, { rejected: 10_001, count: 50, isGroupOpen: true }, true],
  ['a part of a merged plan does not fail', 1_000, { rejected: 1_001 }, false],
])('above the limit of rejected records, %s', (_, rejectedMax, result, fails) => {
  expect(aStep(rejectedMax, result).hasWastedTooMuch).toBe(fails);
});

it.each([
  ['fails', 10_000, true],
  ['does not fail with scan', Number.MAX_SAFE_INTEGER, false],
])('a sort that passes the limit in its second step %s', (_, rejectedMax, fails) => {
  const result = { count: 6_000, sorted: 6_000, isGroupOpen: true };
  const first = aStep(rejectedMax, result);
  const second = aStep(rejectedMax, result, first.spent());
  expect([first.hasWastedTooMuch, second.hasWastedTooMuch]).toEqual([false, fails]);
});
