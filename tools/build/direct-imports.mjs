// @ts-check
// An import from an index module runs every file that the index names. This plugin points each imported name at the file that defines it,
// so a program runs only the files that it uses. Tests load files in the same way; see jest-transform.cjs.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { importNames } from './projects.mjs';

const IMPORT = /^import \{([^}]*)\} from '([^']+)';/gm;
const RE_EXPORT = /^export \{([^}]*)\} from '([^']+)';/gm;
const RE_EXPORT_ALL = /^export \* from '([^']+)';/gm;

/** @typedef {{ name: string, from: string }} Origin */

/** @type {import('esbuild').Plugin} */
export const directImports = {
  name: 'direct-imports',
  setup(build) {
    const libraries = importNames();
    /** Origins of the names that each index module passes on. @type {Map<string, Map<string, Origin>>} */
    const indexes = new Map();

    /** Follows a name through index modules. @type {(origin: Origin, importer: string) => Origin} */
    const follow = (origin, importer) => {
      const index = libraries[origin.from] ?? indexAt(path.resolve(path.dirname(importer), origin.from));
      const next = index && indexes.getOrInsertComputed(index, reExportsOf).get(origin.name);
      return next ? follow(next, index) : origin;
    };

    /** Returns imports with as many lines as the statement, so that stack traces keep their lines. @type {(statement: string[], file: string) => string} */
    const rewritten = ([text = '', list = '', source = ''], file) => {
      const values = valuesIn(list).map(([name, local]) => ({ ...follow({ name, from: source }, file), local }));
      // Each statement becomes a call in the bundle, so the names of one file share a statement.
      const imports = Array.from(
        Map.groupBy(values, ({ from }) => from),
        ([from, some]) => {
          const names = some.map(({ name, local }) => `${name} as ${local}`);
          return `import { ${names.join()} } from ${JSON.stringify(from)};`;
        },
      );
      return imports.join('') + text.replaceAll(/[^\n]/g, '');
    };

    build.onLoad({ filter: /\.ts$/, namespace: 'file' }, ({ path: file }) => ({
      contents: readFileSync(file, 'utf8').replaceAll(IMPORT, (...statement) => rewritten(statement, file)),
      loader: 'ts',
    }));
  },
};

/** Returns the index module that a path without an extension names, if it names one. @type {(file: string) => string | undefined} */
function indexAt(file) {
  const place = file.replace(/[\\/]index$/, '');
  const index = path.join(place, 'index.ts');
  return !existsSync(`${place}.ts`) && existsSync(index) ? index : undefined;
}

/** @type {(index: string) => Map<string, Origin>} */
function reExportsOf(index) {
  const text = readFileSync(index, 'utf8');
  const near = (/** @type {string} */ from) => (from.startsWith('.') ? path.resolve(path.dirname(index), from) : from);
  const origins = new Map(
    [...text.matchAll(RE_EXPORT_ALL)].flatMap(([, from = '']) => [...reExportsOf(`${near(from)}.ts`)]),
  );
  for (const [, list = '', from = ''] of text.matchAll(RE_EXPORT))
    for (const [name, given] of valuesIn(list)) origins.set(given, { name, from: near(from) });
  return origins;
}

/** Returns the name before and after `as` for each value in a list such as `a, type B, c as d`. @type {(list: string) => [string, string][]} */
function valuesIn(list) {
  return list
    .replaceAll(/\/\/.*/g, '')
    .split(',')
    .map((item) => item.trim().split(/\s+/))
    .filter(([first]) => first !== '' && first !== 'type')
    .map(([name = '', , alias = name]) => [name, alias]);
}
