// @ts-check
import { readFileSync } from 'node:fs';

/**
 * Parses JSON that one of our own tools has written.
 * @template T
 * @param {string} text
 * @returns {T}
 */
export function parsed(text) {
  /** @type {unknown} */
  const value = JSON.parse(text);
  return /** @type {T} */ (value);
}

/**
 * @template T
 * @param {string} file
 * @returns {T}
 */
export function readJson(file) {
  return parsed(readFileSync(file, 'utf8'));
}
