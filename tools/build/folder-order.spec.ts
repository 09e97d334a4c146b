// Lint orders the projects. This test orders the folders inside one project.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { importGraph, readSources } from './import-circles';

const WORKSPACE = path.resolve(__dirname, '../..');
const APP = 'apps/consensus';

/** Files and folders of `src/`, highest first, as the table in the app's README lists them. */
const ORDER = [
  ...(/^\| in `src\/`.*?\n\n/ms.exec(readFileSync(path.join(WORKSPACE, APP, 'README.md'), 'utf8'))?.[0] ?? '').matchAll(
    /^\| `([\w.-]+)\/?` /gm,
  ),
].map(([, name = '']) => name);

/**
 * Returns the files that have no place in the order, and the imports that run upward. Tests may import everything.
 * @param sources text of each file, by its path in the workspace
 */
function violationsAmong(sources: ReadonlyMap<string, string>): string[] {
  const inSrc = (file: string): string => path.relative(`${APP}/src`, file);
  const rankOf = (file: string): number => ORDER.indexOf(inSrc(file).split('/')[0] ?? '');
  return [...importGraph(sources)]
    .filter(([file]) => !/\.spec\.ts$|\/testing\//.test(file))
    .flatMap(([file, imported]) =>
      rankOf(file) < 0
        ? [`${inSrc(file)} is not in the README`]
        : imported.filter((target) => rankOf(target) < rankOf(file)).map((up) => `${inSrc(file)} → ${inSrc(up)}`),
    );
}

it('the folders of consensus import only from those below them in its README', () => {
  expect(violationsAmong(readSources(WORKSPACE, [`${APP}/src`]))).toEqual([]);
});

it('an upward import and a folder without a place are found', () => {
  const files = {
    'state/low.ts': "import type { High } from '../services/high';\n",
    'services/high.ts': "import { low } from '../state/low';\n",
    'utils/any.ts': '',
  };
  const sources = new Map(Object.entries(files).map(([file, text]) => [`${APP}/src/${file}`, text]));
  expect(violationsAmong(sources)).toEqual(['state/low.ts → services/high.ts', 'utils/any.ts is not in the README']);
});
