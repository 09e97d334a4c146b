import type { SeedFault } from '../seed-result';
import { judgeTest } from './directed-test';
import { searchSeeds } from './seed-search';

describe('a search of seeds', () => {
  type Faults = Record<number, SeedFault>;
  const fault = (by: SeedFault['by'], name = 'some-check') => ({ by, name, message: '' });
  const search = (withBug: Faults, withoutBug: Faults = {}) =>
    searchSeeds({ area: 'store', livenessChecks: ['jobs-end'] }, [7, 8, 9], {
      withBug: (seed) => Promise.resolve(withBug[seed]),
      withoutBug: (seed) => Promise.resolve(withoutBug[seed]),
    });

  it.each(['invariant', 'history'] as const)('any %s counts as a catch', async (by) => {
    expect(await search({ 8: fault(by) })).toEqual({ caught: true, by, how: `by some-check (${by}), seed 8, 2 tried` });
  });

  it('a stall counts only if the mutant names its check', async () => {
    expect(await search({ 7: fault('liveness'), 8: fault('crash'), 9: fault('floor') })).toMatchObject({
      caught: false,
    });
    expect(await search({ 9: fault('liveness', 'jobs-end') })).toMatchObject({ caught: true });
  });

  it('a seed that fails without the bug ends the search with its replay command', async () => {
    expect(await search({ 7: fault('history'), 8: fault('history') }, { 7: fault('liveness') })).toEqual({
      caught: false,
      how: 'some-check fails without the mutant, too: npm run sim -- --area store --seed 7',
    });
  });

  it('a seed that is only slow without the bug still catches it', async () => {
    expect(await search({ 7: fault('history') }, { 7: fault('floor') })).toMatchObject({ caught: true });
  });
});

describe('a directed test', () => {
  const test = { file: 'a.spec.ts', title: 'the rule holds' };
  const report = (status: string, duration = 5, title = test.title) => ({
    testResults: [{ assertionResults: [{ title, status, duration }] }],
  });

  it('catches a bug if it fails only with the bug', () => {
    expect(judgeTest(test, { withoutBug: report('passed'), withBug: report('failed') }).caught).toBe(true);
  });

  it('is judged by all tests with its title', () => {
    const both = { testResults: [...report('passed').testResults, ...report('failed').testResults] };
    expect(judgeTest(test, { withoutBug: report('passed'), withBug: both }).caught).toBe(true);
    expect(judgeTest(test, { withoutBug: both, withBug: both }).caught).toBe(false);
  });

  it.each([
    ['passed with', report('passed'), report('passed')],
    ['failed without', report('failed'), report('failed')],
    ['timed out with', report('passed'), report('failed', 30_001)],
    ['did not run with', report('passed'), { testResults: [{ assertionResults: [] }] }],
    ['did not run without', report('passed', 5, 'another rule holds'), report('failed', 5, 'another rule holds')],
  ])('proves nothing if it %s the mutant', (outcome, withoutBug, withBug) => {
    const how = `its test in a.spec.ts ${outcome} the mutant`;
    expect(judgeTest(test, { withoutBug, withBug })).toEqual({ caught: false, how });
  });
});
