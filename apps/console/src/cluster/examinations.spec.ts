import type { Examination } from '../api';
import { Examinations } from './examinations';

const FOUND: Examination = {
  findings: (['problem', 'warning'] as const).map((severity) => ({ severity, rule: 'alarm', what: '', advice: '' })),
  notChecked: [],
  atMs: 0,
  isRoot: true,
  outage: 'a',
};
let seconds: number;
let examinations: Examinations;

beforeEach(() => {
  seconds = 0;
  examinations = new Examinations({ monotonicUs: () => seconds * 1e6 });
});

it.each(['succeeds', 'fails'])('an examination that %s repeats after 30 s, or 5 s after a change', async (outcome) => {
  const starts: number[] = [];
  const examine = (): Promise<Examination> => {
    starts.push(seconds);
    return outcome === 'fails' ? Promise.reject(new Error('no')) : Promise.resolve(FOUND);
  };
  for (; seconds < 60; seconds++) await Promise.allSettled([examinations.current(seconds < 32 ? 'a' : 'b', examine)]);
  expect(starts).toEqual([0, 30, 35]);
});

it('no examination starts while another runs', () => {
  const examine = jest.fn(() => new Promise<Examination>(() => undefined));
  for (; seconds < 100; seconds++) void examinations.current(String(seconds), examine);
  expect(examine).toHaveBeenCalledTimes(1);
});

it('problems count until the outage changes or a minute has passed', async () => {
  await examinations.current('a', () => Promise.resolve(FOUND));
  expect([examinations.problemCount('a'), examinations.problemCount('b')]).toEqual([1, 0]);
  seconds = 60;
  expect(examinations.problemCount('a')).toBe(0);
});
