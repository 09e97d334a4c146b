// @ts-check
// The bundle that most programs share. Loading takes time for each byte, so the bundle has two parts, and the first is a program by itself:
//
//   1. the command line with its frequent commands
//   2. all other commands, and the services
//
// esbuild puts a module after all that it imports. So the first part must not import the other commands, and finds them in `LATER`.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '../build/workspace.mjs';

/** Commands of the first part. The file of each command has its name. */
const FREQUENT = ['backup', 'collection', 'kv', 'lock', 'mr', 'namespace', 'queue', 'sql', 'status', 'txn', 'watch'];
/** Module that imports the commands. */
const COMMAND_TABLE = path.join(WORKSPACE, 'apps/cli/src/program.ts');
const COMMAND_LINE = 'cli/main';
/** Wrapper of the module `part:first`, with which the first part ends. */
const END_OF_FIRST = /\bvar (require_\w*first\w*)=[^]{1,200}?\bLATER=[\s{}]+\);/;

/**
 * Writes the bundle, and the file that tells program-loader.cjs of the first part.
 * @param {import('./bundler.mjs').Bundler} bundler
 * @param {string} folder folder `programs` of the package
 * @param {Map<string, string>} sources main module of each program, by a name such as `cli/main`
 * @param {import('esbuild').BuildOptions & { banner: { js: string } }} options
 */
export async function addSharedBundle(bundler, folder, sources, options) {
  const file = path.join(folder, 'shared.bundle.js');
  await bundler.write(file, {
    ...options,
    // The banner runs with the `module` of the loader.
    banner: { js: `${options.banner.js} var LOADER = module.filename.replaceAll('\\\\', '/'), LATER;` },
    stdin: { contents: "require('part:first'); require('part:second');" },
    plugins: [parts(sources)],
  });
  const text = readFileSync(file, 'latin1');
  const end = END_OF_FIRST.exec(text);
  if (end === null) throw new Error(`${file} has no first part`);
  // esbuild calls the wrapper only at the end of the file. A second call does nothing.
  const cut = end.index + end[0].length;
  const first = `${text.slice(0, cut)}${end[1]}();`;
  const whole = first + text.slice(cut);
  writeFileSync(file, whole);
  const firstPart = { commands: FREQUENT, size: first.length, bundleSize: whole.length };
  writeFileSync(path.join(folder, `${COMMAND_LINE}.part.json`), JSON.stringify(firstPart));
}

/**
 * Returns a plugin that provides the two parts, and a stand-in for each command of the second.
 * @param {Map<string, string>} sources
 * @returns {import('esbuild').Plugin}
 */
function parts(sources) {
  const imported = Array.from(
    readFileSync(COMMAND_TABLE, 'utf8').matchAll(/import\('(.+?)'\)/g),
    ([, file = '']) => file,
  );
  const later = imported.filter((file) => !FREQUENT.includes(path.basename(file, '.js')));
  // A module of the bundle runs only if the chosen program imports it.
  const start = (/** @type {string} */ program) =>
    `if (LOADER.endsWith('/${program}.js')) require(${JSON.stringify(sources.get(program))});`;
  /** @type {Record<string, string>} */
  const modules = {
    // The command line imports its command in a microtask, when the second part has filled `LATER`.
    'part:first': `${start(COMMAND_LINE)} LATER = {};`,
    'part:second': [
      ...later.map((file) => `LATER['${file}'] = () => require('${file}');`),
      ...[...sources.keys()].filter((program) => program !== COMMAND_LINE).map(start),
    ].join('\n'),
    ...Object.fromEntries(later.map((file) => [file, `module.exports = LATER['${file}']();`])),
  };
  return {
    name: 'parts',
    setup(build) {
      build.onResolve({ filter: /^part:|\.js$/ }, ({ path: name, importer }) =>
        name.startsWith('part:') || (importer === COMMAND_TABLE && later.includes(name))
          ? { path: name, namespace: 'parts' }
          : undefined,
      );
      build.onLoad({ filter: /./, namespace: 'parts' }, ({ path: name }) => ({
        contents: modules[name] ?? '',
        resolveDir: path.dirname(COMMAND_TABLE),
      }));
    },
  };
}
