import { Patience } from './patience';

const SECOND = 1_000_000;
let nowUs: number;
let patience: Patience;

beforeEach(() => {
  nowUs = 0;
  patience = new Patience({ monotonicUs: () => nowUs }, SECOND);
});

/** Returns the limit after each of some delays that are 5 s apart, all in seconds. */
const limitsAfter = (...delays: number[]) =>
  delays.map((delay) => {
    nowUs += 5 * SECOND;
    patience.recordDelay(delay * SECOND);
    return patience.us / SECOND;
  });

it('a quick node keeps the usual limit, and a near miss lengthens it', () => {
  expect(limitsAfter(0, 0.5, 0.75)).toEqual([1, 1, 1.5]);
});

it('each false alarm at most doubles the limit, up to four times the usual one', () => {
  expect(limitsAfter(7, 7, 7)).toEqual([2, 4, 4]);
});

it('an outage lengthens nothing', () => {
  expect(limitsAfter(9, 600)).toEqual([1, 1]);
});

it('the limit stays long for as long as the node stays slow', () => {
  expect(new Set(limitsAfter(...Array<number>(100).fill(1.5)).slice(1))).toEqual(new Set([3]));
});

it('the limit follows a node that gets quicker', () => {
  expect(limitsAfter(2, 2, 1, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0)).toEqual([2, 4, 4, 4, 4, 4, 2, 2, 2, 2, 2, 2, 1]);
});

it('the limit is the usual one after 30 s without any news', () => {
  limitsAfter(2);
  nowUs += 30 * SECOND;
  expect(patience.extraUs).toBe(0);
});

it.each([
  ['was false if the node answers soon', () => (nowUs += 11 * SECOND), 2],
  ['was right if the node stays away', () => (nowUs += 15 * SECOND), 1],
  ['was right if the process has ended', () => patience.recordExit(), 1],
])('an alarm %s', (_, meanwhile, seconds) => {
  patience.recordAlarm();
  meanwhile();
  patience.recordLife();
  patience.recordLife();
  expect(patience.us).toBe(seconds * SECOND);
});
