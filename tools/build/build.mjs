#!/usr/bin/env node
// Bundles a project into dist/<project>/: an app's `src/main.ts` and every `*-main.ts`, or a library's `src/index.ts`.
// Packages are included, because one file loads faster than hundreds. A project with its own `build.mjs` is built by that file.
//   node tools/build/build.mjs apps/consensus [tools/demo …]     `apps` stands for all apps
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

import { WORKSPACE } from './workspace.mjs';
import { directImports } from './direct-imports.mjs';
import { lineTable } from './line-table.mjs';
import { importNames, projectsBelow } from './projects.mjs';
import { SIDE_BUNDLES } from './side-bundles.mjs';
export { WORKSPACE };

/** Packages that stay outside the bundle, because they look for native code or data next to their own files. */
const UNBUNDLED = ['bcrypt', 'classic-level', 'esbuild', 'fs-native-extensions', 'mongodb', 'playwright-core'];

/** Options of a side bundle. ES modules let esbuild drop unused code, and an application under Jest has no `import()`. */
export const SIDE_OPTIONS = {
  mainFields: ['module', 'main'],
  sourcemap: false,
  supported: { 'dynamic-import': false },
};
/** Builds of the side bundles in this process, by their sources. */
const sideBuilds = new Map();

/** Programs that serve with grpc-js, and so read the .proto files when they start. */
const READS_PROTOS = ['apps/cli', 'apps/txn-coordinator', 'apps/mapreduce-master', 'apps/mapreduce-worker'];

/** First line of each bundle. Node's global `Buffer` is a getter, which costs a call at each use. A variable of the bundle costs nothing. */
export const BANNER = '"use strict"; var Buffer = globalThis.Buffer;';

/** Returns the esbuild options of all bundles in this workspace. */
export function bundleOptions(overrides) {
  return {
    absWorkingDir: WORKSPACE,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'cjs',
    // The test harness looks up the file of axe-core, and some tools import the harness.
    external: [...UNBUNDLED, ...Object.keys(SIDE_BUNDLES), 'axe-core'],
    alias: importNames(),
    banner: { js: BANNER },
    sourcemap: true,
    // Stack traces need names and lines, not sources. A small source map loads faster.
    sourcesContent: false,
    logLevel: 'warning',
    ...overrides,
  };
}

/** Returns a project's entry points by bundle name: all `main.ts` and `*-main.ts` files under `src`, or `index.ts` if there are none. */
export function entriesOf(project) {
  const source = path.join(WORKSPACE, project, 'src');
  const mains = readdirSync(source, { recursive: true }).filter((name) => /(^|\/|-)main\.ts$/.test(name));
  return Object.fromEntries(
    (mains.length > 0 ? mains : ['index.ts']).map((name) => [path.basename(name, '.ts'), path.join(source, name)]),
  );
}

export async function buildProject(project) {
  const ownBuild = path.join(WORKSPACE, project, 'build.mjs');
  if (existsSync(ownBuild)) return (await import(ownBuild)).default();
  const options = bundleOptions({ entryPoints: entriesOf(project), outdir: path.join(WORKSPACE, 'dist', project) });
  await (project.startsWith('apps/') ? buildWithLoader(options) : build(options));
  await addSideBundles(options.outdir);
  if (READS_PROTOS.includes(project)) addProtos(options.outdir);
}

/** Copies the .proto files into a folder, so that a built program keeps the protocols that it was built for. */
function addProtos(folder) {
  rmSync(path.join(folder, 'protos'), { recursive: true, force: true });
  const filter = (source) => ['', '.proto'].includes(path.extname(path.relative(WORKSPACE, source)));
  cpSync(path.join(WORKSPACE, 'protos'), path.join(folder, 'protos'), { recursive: true, filter });
}

/** Writes each side bundle into a folder if one of the bundles there may load it. */
async function addSideBundles(folder) {
  const texts = readdirSync(folder).flatMap((name) =>
    name.endsWith('.js') ? [readFileSync(path.join(folder, name))] : [],
  );
  for (const [required, source] of Object.entries(SIDE_BUNDLES)) {
    if (!texts.some((text) => text.includes(`require("${required}")`))) continue;
    if (!sideBuilds.has(source))
      sideBuilds.set(source, build(bundleOptions({ ...SIDE_OPTIONS, entryPoints: [source], write: false })));
    writeFileSync(path.join(folder, `${required}.js`), (await sideBuilds.get(source)).outputFiles[0].contents);
  }
}

/** Bundles each entry point into NAME.bundle.js, with its line table. Also copies program-loader.cjs to NAME.js, which loads that bundle. */
async function buildWithLoader(options) {
  const { outputFiles } = await build({
    ...options,
    entryNames: '[name].bundle',
    plugins: [directImports],
    // The loader provides `require`, but not `import()`.
    supported: { 'dynamic-import': false },
    write: false,
  });
  mkdirSync(options.outdir, { recursive: true });
  for (const { path: file, text } of outputFiles) {
    writeFileSync(file, forFastLoading(text));
    if (file.endsWith('.map')) writeFileSync(file.replace(/map$/, 'lines'), lineTable(JSON.parse(text)));
  }
  for (const name of Object.keys(options.entryPoints)) {
    copyFileSync(path.join(import.meta.dirname, 'program-loader.cjs'), path.join(options.outdir, `${name}.js`));
  }
}

/**
 * Rewrites the output of esbuild so that it loads faster. Lines keep their numbers, unless `lineLimit` has broken a path.
 *
 * - Escapes the non-ASCII characters in comments and patterns. ASCII decodes faster and needs half the memory.
 * - Gives all wrappers of modules one name. esbuild names each by its path, and V8 would create a hidden class for each name.
 * @param {string} code
 */
export function forFastLoading(code) {
  return code
    .replaceAll(/[\u0080-\uffff]/g, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .replaceAll(/(\b__(?:esm|commonJS)\(\s*\{\s*)"[^"]+"\(/g, '$1load(');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const projects = process.argv.slice(2);
  if (projects.length === 0) {
    process.stderr.write('usage: build.mjs PROJECT-FOLDER …\n');
    process.exit(2);
  }
  for (const project of projects.flatMap(projectsBelow)) await buildProject(project);
}
