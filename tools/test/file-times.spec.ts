import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import CountsReporter from './counts-reporter.cjs';
import { recordTimes, timesIn } from './file-times.mjs';
import { tally } from './tally.mjs';

const TWELVE_FILES = Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`${at}.spec.ts`, at * 1_000]));

let workspace: string;
beforeEach(() => void (workspace = mkdtempSync(path.join(tmpdir(), 'synod-times-'))));
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(workspace, { recursive: true });
});

/** Creates test files, and returns the reporter's output for a run in which they took these times. */
function runOf(
  msByFile: Record<string, number>,
  env: NodeJS.ProcessEnv = { NX_TASK_TARGET_PROJECT: 'sdk' },
): { output: string } {
  const testResults = Object.entries(msByFile).map(([file, runtime]) => {
    writeFileSync(path.join(workspace, file), '');
    return { testFilePath: path.resolve(file), perfStats: { runtime }, testResults: [] };
  });
  jest.replaceProperty(process, 'env', env);
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  const counts = { numPassedTests: 3, numFailedTests: 0, numRuntimeErrorTestSuites: 0 };
  // A reporter that watches sets no timer to end the process.
  new CountsReporter({ watch: true, watchAll: false }).onRunComplete(undefined, { ...counts, testResults });
  const output = write.mock.calls.map(([text]) => text).join('');
  jest.restoreAllMocks();
  return { output };
}

const recorded = (): string[] => readFileSync(path.join(workspace, 'test-times.txt'), 'utf8').match(/\S.*/g) ?? [];

it('the record has every file of every task, the slowest first', () => {
  recordTimes(workspace, [runOf(TWELVE_FILES), runOf({ 'other.spec.ts': 10_540 })]);
  expect(recorded()).toHaveLength(13);
  expect(recorded().slice(0, 3)).toEqual(['11.0 s  11.spec.ts', '10.5 s  other.spec.ts', '10.0 s  10.spec.ts']);
});

it('outside Nx, Jest names only the ten slowest files', () => {
  expect(timesIn([runOf(TWELVE_FILES, {})]).map(({ seconds }) => seconds)).toEqual([11, 10, 9, 8, 7, 6, 5, 4, 3, 2]);
});

it('a later run replaces the times of its files, keeps the others, and drops deleted files', () => {
  recordTimes(workspace, [runOf({ 'again.spec.ts': 9_000, 'once.spec.ts': 2_000, 'deleted.spec.ts': 5_000 })]);
  rmSync(path.join(workspace, 'deleted.spec.ts'));
  recordTimes(workspace, [runOf({ 'again.spec.ts': 1_000, 'new.spec.ts': 3_000 })]);
  expect(recorded()).toEqual(['3.0 s  new.spec.ts', '2.0 s  once.spec.ts', '1.0 s  again.spec.ts']);
});

it('the colours and line ends of a terminal do not reach the record', () => {
  const { output } = runOf({ 'a.spec.ts': 1_000 });
  recordTimes(workspace, [{ output: `\x1b[1m${output.replaceAll('\n', '\x1b[0m\r\n')}` }]);
  expect(recorded()).toEqual(['1.0 s  a.spec.ts']);
});

it('the summary names the record, and still ends with the counts', () => {
  const results = [{ name: 'sdk:test', stage: 'test', succeeded: true, seconds: 1, ...runOf({ 'a.spec.ts': 1_000 }) }];
  const { text } = tally(results, { notRunFails: false, notes: recordTimes(workspace, results) });
  expect(text).toMatch(/ test-times\.txt\n3 passed, 0 failed\n$/);
});

it('a run without test files writes and names no record', () => {
  expect(recordTimes(workspace, [{ output: 'Found 0 warnings and 0 errors.\n' }])).toEqual([]);
  expect(readdirSync(workspace)).toEqual([]);
});
