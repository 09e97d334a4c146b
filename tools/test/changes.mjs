// Finds what has changed since `main`, and the unit tests nearest to it.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '../build/ensure.mjs';

/**
 * Returns the changed files, excluding deleted ones. Uses the first case that applies:
 * - The branch is ahead of `main`: files changed since the merge base.
 * - There are uncommitted changes: the files with these changes.
 * - Otherwise: files changed by the latest commit.
 */
export function changedFiles() {
  const uncommitted = differingFrom('HEAD');
  const base = branchPoint();
  if (base !== undefined && base !== git('rev-parse', 'HEAD')[0]) return differingFrom(base);
  return uncommitted.length > 0 ? uncommitted : differingFrom('HEAD~1');
}

function branchPoint() {
  for (const main of ['main', 'origin/main']) {
    try {
      return git('merge-base', 'HEAD', main)[0];
    } catch {
      // The repository has no branch with this name.
    }
  }
  return undefined;
}

function differingFrom(commit) {
  const tracked = git('diff', '--name-only', '--diff-filter=d', commit);
  return [...new Set([...tracked, ...git('ls-files', '--others', '--exclude-standard')])];
}

function git(...args) {
  const output = execFileSync('git', args, { cwd: WORKSPACE, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
  return output.split('\n').filter((line) => line !== '');
}

/** Returns the unit tests nearest to each changed file. Searches the file's folder first, then its parent folders within the project. */
export function specsFor(files) {
  const sources = files.filter(
    (file) => /^(apps|libs|tools)\/.*\.(ts|mjs|cjs|txt|json)$/.test(file) && !/\/e2e\//.test(file),
  );
  return [
    ...new Set(sources.flatMap((file) => (file.endsWith('.spec.ts') ? [file] : nearestSpecs(path.dirname(file))))),
  ];
}

function nearestSpecs(folder) {
  const names = existsSync(path.join(WORKSPACE, folder)) ? readdirSync(path.join(WORKSPACE, folder)) : [];
  const specs = names.filter((name) => name.endsWith('.spec.ts')).map((name) => `${folder}/${name}`);
  // Stop at the root folder of the project, which contains its project.json.
  if (specs.length > 0 || names.includes('project.json') || !folder.includes('/')) return specs;
  return nearestSpecs(path.dirname(folder));
}
