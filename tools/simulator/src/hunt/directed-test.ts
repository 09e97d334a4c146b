import { execFile } from 'node:child_process';
import type { DirectedTest, Mutant } from '../mutants/mutant';
import { WORKSPACE } from './mutant-builder';
import { missed, type Verdict } from './verdict';

const TEST_MS_MAX = 30_000;
/** Time limit for Jest, whose own limit cannot end a loop that never waits. */
const JEST_MS_MAX = 300_000;

/** Part of the output of `jest --json`. */
export interface JestReport {
  readonly testResults: readonly {
    readonly assertionResults: readonly { title: string; status: string; duration: number | null }[];
  }[];
}

/** Runs a directed test without the bug and with it. */
export async function runDirectedTest(mutant: Mutant, test: DirectedTest): Promise<Verdict> {
  return judgeTest(test, { withoutBug: await runJest(test), withBug: await runJest(test, mutant) });
}

/** Counts a catch only if the test itself fails with the bug, and passes without. A timeout or a file that does not load proves nothing. */
export function judgeTest(
  { file, title }: DirectedTest,
  reports: Record<'withBug' | 'withoutBug', JestReport>,
): Verdict {
  const control = outcomeOf(title, reports.withoutBug);
  if (control !== 'passed') return missed(`its test in ${file} ${control} without the mutant`);
  const outcome = outcomeOf(title, reports.withBug);
  if (outcome !== 'failed') return missed(`its test in ${file} ${outcome} with the mutant`);
  return { caught: true, by: 'test', how: `by ${file}` };
}

/** Judges all tests with a title, which `describe.each` may have repeated. One failure is enough. */
function outcomeOf(title: string, { testResults }: JestReport): 'passed' | 'failed' | 'timed out' | 'did not run' {
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults).filter((each) => each.title === title);
  const failures = tests.filter(({ status }) => status === 'failed');
  if (failures.length === 0) return tests.some(({ status }) => status === 'passed') ? 'passed' : 'did not run';
  // A timer may fire a little early.
  return failures.some(({ duration }) => (duration ?? 0) < 0.99 * TEST_MS_MAX) ? 'failed' : 'timed out';
}

function runJest({ file, title }: DirectedTest, mutant?: Mutant): Promise<JestReport> {
  const pattern = `${RegExp.escape(title)}$`;
  const flags = ['--json', '--forceExit', `--testTimeout=${TEST_MS_MAX}`, `--testNamePattern=${pattern}`];
  const env = { ...process.env, SYNOD_BUILT: 'yes', SYNOD_MUTANT: JSON.stringify(mutant ?? null) };
  const options = { cwd: WORKSPACE, env, timeout: JEST_MS_MAX, killSignal: 'SIGKILL', maxBuffer: Infinity } as const;
  return new Promise((resolve) => {
    execFile('node_modules/.bin/jest', [...flags, '--runTestsByPath', file], options, (_error, stdout) => {
      const report = /^\{"num.*\}$/m.exec(stdout)?.[0];
      resolve(report === undefined ? { testResults: [] } : (JSON.parse(report) as JestReport));
    });
  });
}
