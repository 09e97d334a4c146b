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
