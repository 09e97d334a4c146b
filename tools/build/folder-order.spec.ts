// Lint orders the projects. These tests order the files and folders directly below `src/` of each app and library.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { circlesOf, type ImportGraph, importGraph, readSources } from './import-circles';

const WORKSPACE = path.resolve(__dirname, '../..');

/**
 * Returns the imports among the entries of each `src/`. Tests may import everything, and are left out.
 * @param sources text of each file, by its path in the workspace
 */
function entryGraph(sources: ReadonlyMap<string, string>): ImportGraph {
  const entryOf = (file: string): string | undefined => /^.*?\/src\/[^/]+/.exec(file)?.[0];
  const graph = new Map<string, string[]>();
  for (const [file, imported] of importGraph(sources)) {
    const entry = entryOf(file);
    if (entry === undefined || /\.spec\.ts$|\/src\/(.*\/)?testing\//.test(file)) continue;
    const others = imported.flatMap((target) => entryOf(target) ?? []).filter((other) => other !== entry);
    graph.set(entry, [...new Set([...(graph.get(entry) ?? []), ...others])]);
  }
  return graph;
}

/** Returns the entries that the table in an app's README lacks, and the imports that run upward in it. */
function violationsOf(app: string, graph: ImportGraph): string[] {
  const table = /^\| in `src\/`.*?\n\n/ms.exec(readFileSync(path.join(WORKSPACE, app, 'README.md'), 'utf8'))?.[0] ?? '';
  const order = [...table.matchAll(/^\| `([\w.-]+)\/?` /gm)].map(([, name]) => `${app}/src/${name}`);
  return [...graph]
    .filter(([entry]) => entry.startsWith(`${app}/`))
    .flatMap(([entry, imported]) =>
      order.includes(entry)
        ? imported
            .filter((target) => order.indexOf(target) < order.indexOf(entry))
            .map((up) => `${path.basename(entry)} → ${path.basename(up)}`)
        : [`${path.basename(entry)} is not in the README`],
    );
}

const graph = entryGraph(readSources(WORKSPACE, ['apps', 'libs']));

it('the folders of no app or library import each other', () => {
  expect(circlesOf(graph)).toEqual([]);
});

it.each(['apps/consensus', 'apps/storage-shard'])(
  'the folders of %s import only from those below them in its README',
  (app) => {
    expect(violationsOf(app, graph)).toEqual([]);
  },
);

it('an upward import, a folder without a place and a circle of folders are found', () => {
  const files = {
    'state/low.ts': "import type { High } from '../services/high';\n",
    'services/high.ts': '',
    'services/other.ts': "import { low } from '../state/low';\n",
    'utils/any.ts': '',
  };
  const planted = entryGraph(
    new Map(Object.entries(files).map(([file, text]) => [`apps/consensus/src/${file}`, text])),
  );
  expect(violationsOf('apps/consensus', planted)).toEqual(['state → services', 'utils is not in the README']);
  expect(circlesOf(planted)).toHaveLength(1);
});
