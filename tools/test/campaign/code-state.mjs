// @ts-check
// The files of the working tree. Results belong to their content, so they outlast a commit but no edit.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';

/**
 * Returns the files that Git tracks or would add.
 * @param {string} root
 */
export function filesOf(root) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  return execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: Infinity })
    .split('\0')
    .filter((file) => statSync(path.join(root, file), { throwIfNoEntry: false })?.isFile())
    .sort();
}

/**
 * Returns a digest of the names and contents of files.
 * @param {string} root
 * @param {readonly string[]} files
 */
export function digestOf(root, files) {
  const hash = createHash('sha256');
  for (const file of files) {
    const full = path.join(root, file);
    if (statSync(full, { throwIfNoEntry: false })?.isFile()) hash.update(`\0${file}\0`).update(readFileSync(full));
  }
  return hash.digest('hex').slice(0, 12);
}
