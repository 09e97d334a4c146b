import path from 'node:path';
import tsconfig from '../../tsconfig.base.json';
import { circlesOf, importGraph, readSources } from './import-circles';

const WORKSPACE = path.resolve(__dirname, '../..');
const names = Object.fromEntries(
  Object.entries(tsconfig.compilerOptions.paths).map(([name, [file = '']]) => [name, path.normalize(file)]),
);

/**
 * Returns the import cycles among the given files.
 * @param files text of each file, by path
 */
function circlesAmong(files: Readonly<Record<string, string>>): string[] {
  return circlesOf(importGraph(new Map(Object.entries(files)), { '@synod/b': 'b/index.ts' }));
}

it('no files of the workspace import each other in a circle', () => {
  expect(circlesOf(importGraph(readSources(WORKSPACE, ['apps', 'libs', 'tools']), names))).toEqual([]);
});

it('a circle through a type-only import, an export and an import name is found', () => {
  const files = {
    'a/one.ts': "import {\n  type Two,\n} from './two';\n",
    'a/two.ts': "export * from '@synod/b';\n",
    'b/index.ts': "type One = import('../a/one').One;\n",
  };
  expect(circlesAmong(files)).toEqual(['a/one.ts → a/two.ts → b/index.ts → a/one.ts']);
});

it('files that share an import form no circle', () => {
  const files = {
    'a.ts': "import { b } from './b';\nimport { c } from './c';\n",
    'b.ts': "import './c';\n",
    'c.ts': "import path from 'node:path';\n",
  };
  expect(circlesAmong(files)).toEqual([]);
});
