// @ts-check
// One run of `npm test` or `npm run campaign`: its commands, their temporary folder, and the summary.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';
import { ProcessFamily } from './process-family.mjs';
import { tally } from './tally.mjs';

/** Folder for the temporary files of all commands. */
export const SCRATCH = mkdtempSync(path.join(tmpdir(), 'synod-test-'));

/** Time that a command gets to clean up when it is stopped. */
const GRACE_MS = 10_000;

/**
 * Processes of the running commands.
 * @type {Set<ProcessFamily>}
 */
const families = new Set();

process.on('exit', () => {
  for (const family of families) family.kill();
  rmSync(SCRATCH, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

/**
 * @typedef {object} RunOptions
 * @property {number} minutesMax time limit that detects a hang
 * @property {Record<string, string> | undefined} [env]
 * @property {AbortSignal} [signal] signal that stops the command
 * @property {(text: string) => void} [print] receiver of the output; standard output by default
 */

/**
 * Runs a command to its end. Then kills whatever the command left running.
 * @param {string} stage
 * @param {readonly [string, ...string[]]} commandLine
 * @param {RunOptions} options
 * @returns {Promise<import('./tally.mjs').TaskResult>}
 */
export async function run(stage, [command, ...args], options) {
  const { minutesMax, env, signal, print = (text) => void process.stdout.write(text) } = options;
  const startedAt = performance.now();
  const family = new ProcessFamily();
  const child = spawn(command, args, {
    cwd: WORKSPACE,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...env, FORCE_COLOR: '0', TMPDIR: SCRATCH, [family.marker]: 'yes' },
    detached: true,
  });
  family.group = child.pid;
  families.add(family);
  let output = '';
  /** @param {string} text */
  const show = (text) => {
    output += text;
    print(text);
  };
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', show);
  const kill = () => family.kill();
  let limit = setTimeout(() => {
    show(`failed: still running after ${minutesMax} minutes\n`);
    kill();
  }, minutesMax * 60_000);
  const stop = () => {
    family.askToEnd();
    clearTimeout(limit);
    limit = setTimeout(kill, GRACE_MS);
  };
  signal?.addEventListener('abort', stop);
  child.on('exit', kill);
  /** @type {number | null} */
  const code = await new Promise((resolve) => child.on('close', resolve));
  signal?.removeEventListener('abort', stop);
  clearTimeout(limit);
  families.delete(family);
  return { name: stage, stage, succeeded: code === 0, seconds: (performance.now() - startedAt) / 1000, output };
}

/**
 * Prints the summary, and sets the exit code.
 * @param {readonly import('./tally.mjs').TaskResult[]} results
 * @param {readonly string[]} notes further lines of the summary
 */
export function conclude(results, notes = []) {
  const { text, failed } = tally(results, {
    notRunFails: process.env['SYNOD_NOT_RUN_FAILS'] !== undefined,
    notes: [`${process.uptime().toFixed(0)} s on the clock; the stages overlap`, ...notes],
  });
  process.stdout.write(text);
  process.exitCode = failed === 0 ? 0 : 1;
}

/**
 * Ends the process because its command line is wrong.
 * @param {string} message
 * @returns {never}
 */
export function refuse(message) {
  process.stderr.write(`error: ${message}\n`);
  process.exit(2);
}
