import { readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';
import { MUTANTS } from './index';

it('the text that a mutant replaces occurs exactly once in its file', () => {
  const stale = MUTANTS.filter(
    ({ file, find }) => readFileSync(path.join(WORKSPACE, file), 'utf8').split(find).length !== 2,
  );
  expect(stale.map(({ name }) => name)).toEqual([]);
});

it('a mutant is left to the campaign only if it shares a check with a mutant of the sample', () => {
  const sampled = new Set(MUTANTS.flatMap(({ campaignOnly, killedBy }) => (campaignOnly ? [] : killedBy)));
  const uncovered = MUTANTS.filter(({ killedBy }) => !killedBy.some((check) => sampled.has(check)));
  expect(uncovered.map(({ name }) => name)).toEqual([]);
});
