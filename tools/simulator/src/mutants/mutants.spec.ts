import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';
import { EASY_MUTANTS, MUTANTS } from './index';
import type { DirectedTest } from './mutant';

const read = (file: string) => readFileSync(path.join(WORKSPACE, file), 'utf8');
const projectOf = (file: string): string =>
  existsSync(path.join(WORKSPACE, file, 'project.json')) ? file : projectOf(path.dirname(file));
// The hunt finds a test by its whole title.
// The title of a text trace is the name of its file.
const hasTitle = ({ file, title }: DirectedTest) =>
  existsSync(path.join(WORKSPACE, projectOf(file), 'testdata', path.basename(path.dirname(file)), title)) ||
  ["'", '"'].some((quote) => read(file).includes(`${quote}${title}${quote}`));

it('the text that a mutant replaces occurs exactly once in its file', () => {
  const stale = MUTANTS.filter(({ file, find }) => read(file).split(find).length !== 2);
  expect(stale.map(({ name }) => name)).toEqual([]);
});

it('each mutant has a name of its own', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

it('a directed test exists, in the project that owns the patched file', () => {
  const lost = MUTANTS.filter(
    ({ file, test }) => test && (!hasTitle(test) || projectOf(test.file) !== projectOf(file)),
  );
  expect(lost.map(({ name }) => name)).toEqual([]);
});

it('the easy mutant of an area is left to the seeds of that area', () => {
  const easy = MUTANTS.filter(({ area, name, test }) => EASY_MUTANTS[area] === name && test === undefined);
  expect(Object.fromEntries(easy.map(({ area, name }) => [area, name]))).toEqual(EASY_MUTANTS);
});
