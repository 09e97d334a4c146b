// @ts-check
// One run of `npm test` or `npm run campaign`: its commands, their temporary folder, and the summary.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';
import { tally } from './tally.mjs';

/** Folder for the temporary files of all commands. */
export const SCRATCH = mkdtempSync(path.join(tmpdir(), 'synod-test-'));

/**
 * Process group of the running command.
 * @type {number | undefined}
 */
let group;

process.on('exit', () => {
  killGroup();
  rmSync(SCRATCH, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

/**
 * Runs a command to its end, and shows its output. Then kills whatever the command left running.
 * @param {string} stage
 * @param {readonly [string, ...string[]]} commandLine
 * @param {{ minutesMax: number, env?: Record<string, string> }} options `minutesMax` detects a hang
 * @returns {Promise<import('./tally.mjs').TaskResult>}
 */
export async function run(stage, [command, ...args], { minutesMax, env = {} }) {
  const startedAt = performance.now();
  const child = spawn(command, args, {
    cwd: WORKSPACE,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env, FORCE_COLOR: '0', TMPDIR: SCRATCH },
    detached: true,
  });
  group = child.pid;
  let output = '';
  /** @param {string} text */
  const show = (text) => {
    output += text;
    process.stdout.write(text);
  };
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', show);
  const limit = setTimeout(() => {
    show(`failed: still running after ${minutesMax} minutes\n`);
    killGroup();
  }, minutesMax * 60_000);
  child.on('exit', killGroup);
  /** @type {number | null} */
  const code = await new Promise((resolve) => child.on('close', resolve));
  clearTimeout(limit);
  return { name: stage, stage, succeeded: code === 0, seconds: (performance.now() - startedAt) / 1000, output };
}

/**
 * Prints the summary, and sets the exit code.
 * @param {readonly import('./tally.mjs').TaskResult[]} results
 */
export function conclude(results) {
  const { text, failed } = tally(results, { notRunFails: process.env['SYNOD_NOT_RUN_FAILS'] !== undefined });
  process.stdout.write(text);
  process.exitCode = failed === 0 ? 0 : 1;
}

/**
 * Ends the process with an error message if a stage is unknown.
 * @param {readonly string[]} wanted
 * @param {readonly string[]} known
 */
export function checkNames(wanted, known) {
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  process.stderr.write(`error: unknown stage ${unknown}; one of ${known.join(', ')}\n`);
  process.exit(2);
}

function killGroup() {
  try {
    if (group !== undefined) process.kill(-group, 'SIGKILL');
  } catch {
    // All of its processes have ended.
  }
  group = undefined;
}
