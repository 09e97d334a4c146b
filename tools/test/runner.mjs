// Runs stages of tests in lanes, and ends with one line, `N passed, N failed`.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { WORKSPACE } from '../build/ensure.mjs';

/** Time limit for the test processes to exit after the last test. */
const REMAINS_SECONDS_MAX = 20;

/** Maximum number of lines shown per failure in the final summary. */
const FAILURE_LINES_MAX = 15;
const FAILURE_COLUMNS_MAX = 300;

/** Process groups of the currently running commands. */
const running = new Set();
/** Folder for the temporary files of all stages. */
const scratch = mkdtempSync(path.join(tmpdir(), 'synod-test-'));

/**
 * Runs a command to completion.
 * @param minutesMax timeout for detecting a hang
 * @param report path of the report file, which the command writes after its last test
 * @returns exit code and output; the code is 1 if the command hung or leaked a process
 */
function run(command, args, { onLine = () => undefined, report = undefined, minutesMax = 45, env = {} } = {}) {
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd: WORKSPACE,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...env, FORCE_COLOR: '0', TMPDIR: scratch },
      detached: true, // A process group of its own, so that all of it can be killed.
    });
    running.add(child.pid);
    let output = '';
    let line = '';
    const take = (chunk) => {
      output += chunk;
      const lines = (line + chunk).split('\n');
      line = lines.pop();
      lines.forEach(onLine);
    };
    const end = (code, complaint) => {
      clearTimeout(limit);
      clearInterval(watch);
      running.delete(child.pid);
      if (complaint !== undefined) killGroup(child.pid);
      resolve({ code, output: complaint === undefined ? output : `${output}\nFAILED: ${complaint}\n` });
    };
    const hung = () => end(1, `still running after ${minutesMax} minutes`);
    const limit = minutesMax === Infinity ? undefined : setTimeout(hung, minutesMax * 60_000);
    const reported = () => report !== undefined && existsSync(report);
    let waited = 0;
    const watch = setInterval(() => {
      if (reported() && ++waited > REMAINS_SECONDS_MAX) end(1, 'the tests are over, but the process does not exit');
    }, 1000);
    child.stdout.setEncoding('utf8').on('data', take);
    child.stderr.setEncoding('utf8').on('data', take);
    child.on('exit', () => {
      const heldOpen = setTimeout(() => end(1, 'a process that it started still runs'), REMAINS_SECONDS_MAX * 1000);
      child.on('close', (code) => {
        clearTimeout(heldOpen);
        end(code ?? 1);
      });
    });
  });
}

function killGroup(pid) {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // All of its processes have ended.
  }
}

export const bin = (name) => path.join(WORKSPACE, 'node_modules/.bin', name);

/** Runs a command as a test stage, which passes if the exit code is 0. */
export async function check(command, args, options = {}) {
  const { code, output } = await run(command, args, options);
  return { passed: code === 0 ? 1 : 0, failed: code === 0 ? 0 : 1, notRun: [], output };
}

/** Runs Jest and counts the results of the individual tests. A test file that fails to load counts as a failure. */
export async function jest(name, args, options = {}) {
  const report = path.join(scratch, `${name}.json`);
  rmSync(report, { force: true });
  const runningFiles = new Set();
  const onLine = (line) => {
    const [, event, file] = /^(RUNS|PASS|FAIL) (\S+)/.exec(line) ?? [];
    if (event === 'RUNS') runningFiles.add(file);
    else if (event !== undefined) {
      runningFiles.delete(file);
      process.stdout.write(`-- ${name}: ${line}\n`);
    }
  };
  const reporters = ['default', path.join(import.meta.dirname, 'running-files.cjs')].map(
    (each) => `--reporters=${each}`,
  );
  const command = ['--json', `--outputFile=${report}`, '--ci', ...reporters, ...args];
  const { code, ...all } = await run(bin('jest'), command, { ...options, onLine, report });
  const output = all.output.replaceAll(/^RUNS .*\n/gm, '');
  const notRun = [...output.matchAll(/^\s*(not run: .+)$/gm)].map((match) => match[1]);
  try {
    const results = JSON.parse(readFileSync(report, 'utf8'));
    const failures = failuresOf(results);
    const failed = results.numFailedTests + results.numRuntimeErrorTestSuites;
    return {
      passed: results.numPassedTests,
      failed: results.success && code === 0 ? failed : Math.max(1, failed),
      notRun,
      failures,
      output,
    };
  } catch {
    // Without a report, jest has not finished.
    const failures = [`failed: ${name} ended early, while these files were running: ${[...runningFiles].join(', ')}\n`];
    return { passed: 0, failed: 1, notRun, failures, output };
  }
}

/** Returns a short text for each test that failed, and for each test file that did not load. */
function failuresOf({ testResults }) {
  return testResults.flatMap(({ name, message, assertionResults }) => {
    const file = path.relative(WORKSPACE, name);
    const failed = assertionResults.filter(({ status }) => status === 'failed');
    if (failed.length === 0 && assertionResults.length === 0 && message !== '') return [quoted(file, message)];
    return failed.map(({ fullName, failureMessages }) => quoted(`${file}: ${fullName}`, failureMessages.join('\n')));
  });
}

function quoted(title, message) {
  const lines = message.split('\n').filter((line) => line.trim() !== '');
  const shown = lines.slice(0, FAILURE_LINES_MAX).map((line) => `  ${line.slice(0, FAILURE_COLUMNS_MAX)}`);
  return `failed: ${title}\n${shown.join('\n')}\n`;
}

/** Runs the simulator, which prints its own counts at the end. */
export async function simulator(args, options = {}) {
  const command = ['--enable-source-maps', 'dist/tools/simulator/main.js', ...args, '--counts'];
  const { code, output } = await run(process.execPath, command, options);
  const counts = /^(\d+) passed, (\d+) failed$/m.exec(output);
  if (counts === null) return { passed: 0, failed: 1, notRun: [], output };
  const failed = Number(counts[2]);
  return { passed: Number(counts[1]), failed: code === 0 ? failed : Math.max(1, failed), notRun: [], output };
}

/** Runs a storm, and shows its output at once. The storm limits its own waits, and prints its counts at the end. */
export async function storm(args) {
  const onLine = (line) => process.stdout.write(`${line}\n`);
  const { code, output } = await run(process.execPath, ['dist/tools/storm/main.js', ...args], {
    onLine,
    minutesMax: Infinity,
  });
  const notRun = output.match(/^not run: .+$/gm) ?? [];
  const [, passed = 0, failed = 0] = /^(\d+) passed, (\d+) failed$/m.exec(output) ?? [];
  const fine = code === 0 || notRun.length > 0;
  return { passed: Number(passed), failed: fine ? 0 : Math.max(1, Number(failed)), notRun, output: '' };
}

/** Combines test stages into one stage that runs them in sequence and adds up their results. */
export function inSequence(...stages) {
  return async () => {
    const total = { passed: 0, failed: 0, notRun: [], failures: [], output: '' };
    for (const stage of stages) {
      const { passed, failed, notRun, failures = [], output } = await stage();
      total.passed += passed;
      total.failed += failed;
      total.notRun.push(...notRun);
      total.failures.push(...failures);
      total.output += output;
    }
    return total;
  };
}

/**
 * Runs lists of test stages in parallel. Then prints the totals and ends the process.
 * @param lanes lists of named stages; the stages of one list run in order
 */
export async function runLanes(...lanes) {
  const total = { passed: 0, failed: 0, notRun: [], failures: [] };
  const rows = [];
  const runLane = async (lane) => {
    for (const [name, stage] of Object.entries(lane)) {
      process.stdout.write(`-- ${name} begins\n`);
      const startedAt = performance.now();
      const { passed, failed, notRun, failures = [], output } = await stage();
      const seconds = ((performance.now() - startedAt) / 1000).toFixed(0);
      // In one piece, so that the output of two lanes does not mix.
      process.stdout.write(`\n== ${name}\n${output}\n`);
      total.passed += passed;
      total.failed += failed;
      total.notRun.push(...notRun);
      total.failures.push(...failures);
      const [ok, bad] = [String(passed).padStart(5), String(failed).padStart(4)];
      rows.push(`${name.padEnd(12)} ${ok} passed ${bad} failed ${seconds.padStart(5)} s`);
    }
  };
  await Promise.all(lanes.map(runLane));
  rmSync(scratch, { recursive: true, force: true });
  // Again at the end, because a long output is often cut in the middle.
  for (const failure of total.failures) process.stdout.write(`\n${failure}`);
  process.stdout.write(`\n${rows.join('\n')}\n`);
  for (const line of new Set(total.notRun)) process.stdout.write(`${line}\n`);
  process.stdout.write(`${total.passed} passed, ${total.failed} failed\n`);
  process.exit(total.failed === 0 && total.passed > 0 ? 0 : 1);
}

/** Ends the process with an error message if a test stage is unknown. */
export function checkNames(wanted, known) {
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  rmSync(scratch, { recursive: true, force: true });
  process.stderr.write(`error: unknown stage ${unknown}; one of ${known.join(', ')}\n`);
  process.exit(2);
}

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    for (const pid of running) killGroup(pid);
    rmSync(scratch, { recursive: true, force: true });
    process.exit(1);
  });
}
