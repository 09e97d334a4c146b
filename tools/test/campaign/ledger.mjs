// @ts-check
// The results that campaigns have had on one state of the code.
import { randomInt } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Result of a step. `stopped`: the campaign's time ended first. `incomplete`: a test lacked its tool. Such steps run again in a later campaign.
 * @typedef {import('../tally.mjs').TaskResult & { round: number, outcome: 'passed' | 'failed' | 'stopped' | 'incomplete' }} Entry
 */

export class Ledger {
  /**
   * Latest entry of each step, by round and name.
   * @type {Map<string, Entry>}
   */
  #entries = new Map();
  /**
   * Longest time that each step has run in any round, by name.
   * @type {Map<string, number>}
   */
  #seconds = new Map();
  #file;

  /** @param {string} folder */
  constructor(folder) {
    mkdirSync(folder, { recursive: true });
    const seedFile = path.join(folder, 'seed');
    if (!existsSync(seedFile)) {
      writeFileSync(`${seedFile}.new`, String(randomInt(2 ** 20, 2 ** 30)));
      renameSync(`${seedFile}.new`, seedFile);
    }
    /** First seed of the first round. It lies far above the seeds of the gate. */
    this.seed = Number(readFileSync(seedFile, 'utf8'));
    this.#file = path.join(folder, 'ledger.jsonl');
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n') : [];
    for (const entry of lines.flatMap(parsed)) this.#note(entry);
  }

  /** @param {Entry} entry */
  add(entry) {
    // The line break comes first, so that it also ends a line that a crash has cut short.
    appendFileSync(this.#file, `\n${JSON.stringify(entry)}`);
    this.#note(entry);
  }

  entries() {
    return [...this.#entries.values()];
  }

  /**
   * Returns whether a step has its verdict. A failure is final too, because a second try could hide it.
   * @param {number} round
   * @param {string} name
   */
  isDone(round, name) {
    const outcome = this.#entries.get(`${round} ${name}`)?.outcome;
    return outcome === 'passed' || outcome === 'failed';
  }

  /** @param {string} name */
  secondsOf(name) {
    return this.#seconds.get(name) ?? 0;
  }

  /** @param {Entry} entry */
  #note(entry) {
    const { round, name, seconds, outcome } = entry;
    // Two campaigns at once may both run a step.
    if (outcome === 'failed' || !this.isDone(round, name)) this.#entries.set(`${round} ${name}`, entry);
    this.#seconds.set(name, Math.max(seconds, this.secondsOf(name)));
  }
}

/**
 * Returns the entry of a line, or none if the line was cut short. Its step then runs again.
 * @param {string} line
 * @returns {Entry[]}
 */
function parsed(line) {
  try {
    /** @type {unknown} */
    const entry = JSON.parse(line);
    return [/** @type {Entry} */ (entry)];
  } catch {
    return [];
  }
}
