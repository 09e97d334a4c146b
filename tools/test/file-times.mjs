// @ts-check
// The time of each test file: read from the output of Jest, and kept in one text file.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';

/** @typedef {{ file: string, seconds: number }} FileTime */

const TIMES_FILE = 'test-times.txt';
/** Line of counts-reporter.cjs. */
const REPORTED_LINE = /^took ([\d.]+) s: (.+)$/gm;
/** Line of `linesOf`. */
const RECORDED_LINE = /^ *([\d.]+) s {2}(.+)$/gm;

/**
 * Returns the times that some commands have printed.
 * @param {readonly { output: string }[]} results
 * @returns {FileTime[]}
 */
export function timesIn(results) {
  return results.flatMap(({ output }) => parse(stripVTControlCharacters(output), REPORTED_LINE));
}

/**
 * Returns one line for each time, the slowest first.
 * @param {readonly FileTime[]} times
 * @returns {string[]}
 */
export function linesOf(times) {
  return times
    .toSorted((a, b) => b.seconds - a.seconds)
    .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${file}`);
}

/**
 * Writes the times of a run to `TIMES_FILE`. A test file that has not run keeps its last time, because the gate consists of several runs.
 * @param {string} workspace
 * @param {readonly { output: string }[]} results
 * @returns {string[]} line for the summary, or none if no test file has run
 */
export function recordTimes(workspace, results) {
  const fresh = timesIn(results);
  if (fresh.length === 0) return [];
  const record = path.join(workspace, TIMES_FILE);
  const earlier = existsSync(record) ? parse(readFileSync(record, 'utf8'), RECORDED_LINE) : [];
  const latest = new Map([...earlier, ...fresh].map((time) => [time.file, time]));
  const kept = [...latest.values()].filter(({ file }) => existsSync(path.join(workspace, file)));
  writeFileSync(record, `${linesOf(kept).join('\n')}\n`);
  return [`the time of each test file is in ${TIMES_FILE}`];
}

/**
 * @param {string} text
 * @param {RegExp} line pattern that captures the seconds and the file
 * @returns {FileTime[]}
 */
function parse(text, line) {
  return [...text.matchAll(line)].map(([, seconds, file = '']) => ({ file, seconds: Number(seconds) }));
}
