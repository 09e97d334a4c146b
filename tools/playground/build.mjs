// Builds the playground as a folder of static files: dist/playground. All files that index.html loads have a hash in their names, so a web
// server may let browsers cache them for ever.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';
import { WORKSPACE } from '../build/workspace.mjs';
import { importNames } from '../build/projects.mjs';
import { bugSwitch } from './build/bug-switch.mjs';
import { excerptOf, patchOf } from './build/excerpts.mjs';
import { nodeStandIns } from './build/node-stand-ins.mjs';
import { smallSchema } from './build/small-schema.mjs';
import { smallZod } from './build/small-zod.mjs';
import { unusedParts } from './build/unused-parts.mjs';

const HERE = import.meta.dirname;
const TARGET = path.join(WORKSPACE, 'dist/playground');

const FOR_BROWSERS = {
  absWorkingDir: WORKSPACE,
  alias: importNames(),
  bundle: true,
  minify: true,
  charset: 'utf8',
  target: 'es2022',
  outdir: TARGET,
  entryNames: '[name]-[hash]',
  metafile: true,
  logLevel: 'warning',
};

/** Files that have code in the bundles. The npm package needs their licences. */
const bundled = new Set();

export default async function buildPlayground() {
  const { TOPICS, BUGS, MUTANTS } = await importTables();
  const mutants = BUGS.map((bug) => MUTANTS.find(({ name }) => name === bug) ?? missing(bug));
  rmSync(TARGET, { recursive: true, force: true });

  const worker = await bundle('browser/worker.ts', {
    format: 'esm',
    splitting: true,
    inject: [path.join(HERE, 'browser/node/globals.ts')],
    plugins: [nodeStandIns, unusedParts, smallSchema, smallZod, bugSwitch(mutants)],
  });
  const { version } = JSON.parse(readFileSync(path.join(WORKSPACE, 'package.json'), 'utf8'));
  const constants = {
    WORKER_PATH: worker,
    // The hash in the worker's name covers all code that the worker loads.
    RELEASE_ID: `${version}-${/-(\w+)\.js$/.exec(worker)[1]}`,
    EXCERPTS: Object.fromEntries(
      Object.entries(TOPICS).flatMap(([topic, source]) => (source ? [[topic, excerptOf(source)]] : [])),
    ),
    PATCHES: Object.fromEntries(mutants.map((mutant) => [mutant.name, patchOf(mutant)])),
  };
  const define = Object.fromEntries(Object.entries(constants).map(([name, value]) => [name, JSON.stringify(value)]));
  const files = {
    page: await bundle('browser/page/main.tsx', { define }),
    style: await bundle('browser/style/style.css'),
  };
  const html = readFileSync(path.join(HERE, 'browser/index.html'), 'utf8');
  writeFileSync(
    path.join(TARGET, 'index.html'),
    html.replace(/\{(page|style)\}/g, (_, name) => files[name]),
  );
  writeFileSync(
    path.join(TARGET, 'bundled-files.json'),
    JSON.stringify([...bundled].filter((file) => file.startsWith('node_modules/'))),
  );
}

/** Bundles one entry point, and returns the name of its output file. */
async function bundle(entry, options) {
  const source = path.join(HERE, entry);
  const { metafile } = await build({ ...FOR_BROWSERS, ...options, entryPoints: [source] });
  for (const { inputs } of Object.values(metafile.outputs)) for (const file of Object.keys(inputs)) bundled.add(file);
  const [output] = Object.entries(metafile.outputs).find(
    ([, { entryPoint = '' }]) => path.join(WORKSPACE, entryPoint) === source,
  );
  return path.basename(output);
}

/** Loads the tables that the build needs from their TypeScript files. */
async function importTables() {
  const contents = `export { TOPICS } from './src/model/topics';
    export { BUGS } from './src/model/script';
    export { MUTANTS } from '../simulator/src/mutants';`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: HERE },
    bundle: true,
    format: 'esm',
    write: false,
  });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

function missing(bug) {
  throw new Error(`the playground offers the bug ${bug}, but the simulator has no such mutant`);
}
