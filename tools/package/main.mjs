#!/usr/bin/env node
// @ts-check
// Makes the npm package `synod`: the SDK with its types, the command line, all services, the playground, the manual and the deployment files.
//   npm run package [-- FOLDER]      writes dist/package/, and synod-VERSION.tgz in the folder (default: this one)
//   … --client                       writes dist/package-client/ and synod-client-VERSION.tgz, with only the SDK and the adapters
//   … --tarball-only                 leaves dist/ alone, so that several builds can run at once
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { SIDE_OPTIONS } from '../build/build.mjs';
import { SIDE_BUNDLES } from '../build/side-bundles.mjs';
import { WORKSPACE } from '../build/workspace.mjs';
import { ADAPTER_ENTRIES, addAdapters, PEERS } from './adapters.mjs';
import { Bundler } from './bundler.mjs';
import { addStandIns } from './client-stand-ins.mjs';
import { EMBEDDABLE } from './embeddable.mjs';
import { addBundle, addFacades, ENTRIES } from './entries.mjs';
import { parsed, readJson } from './json.mjs';
import { unlinkMissingFiles } from './links.mjs';
import { noticesOf } from './notices.mjs';
import { addPrograms } from './programs.mjs';

/** Folders of the package with a page for browsers, by their folders in dist/. Each build lists its sources in `BUNDLED`. */
const PAGES = { 'apps/console': 'programs/console', playground: 'playground' };
/** The manual refers to the last three for facts that users need. */
const PAGES_OUTSIDE_DOCS = [
  'README.md',
  'README.zh-CN.md',
  'CHANGELOG.md',
  'apps/cli/README.md',
  'apps/consensus/README.md',
  'libs/cluster/access/README.md',
];
const BUNDLED = 'bundled-files.json';
/** The kernel of jobs is WebAssembly, and contains parts of its compiler's library. */
const KERNEL_LIBRARY = 'node_modules/assemblyscript/std';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { client: { type: 'boolean' }, 'tarball-only': { type: 'boolean' } },
});
const FOLDER = path.resolve(positionals[0] ?? WORKSPACE);
const SUFFIX = flags.client ? '-client' : '';
const TARGET = path.join(WORKSPACE, `dist/package${flags['tarball-only'] ? `-${process.pid}` : SUFFIX}`);
if (flags['tarball-only']) process.on('exit', () => rmSync(TARGET, { recursive: true, force: true }));
// npm reads the commands and dependencies of a package from git before the build, so the workspace's manifest must have them.
/** @type {{ version: string, bin: Record<string, string>, [field: string]: unknown }} */
const { version, license, description, engines, bin, dependencies, optionalDependencies } = readJson(
  path.join(WORKSPACE, 'package.json'),
);
const bundler = new Bundler();

rmSync(TARGET, { recursive: true, force: true });
mkdirSync(TARGET, { recursive: true });
await addBundle(bundler, TARGET, ENTRIES.index);
for (const [name, entry] of Object.entries(ENTRIES)) addFacades(TARGET, name, entry);
await addAdapters(TARGET);
for (const [required, source] of Object.entries(SIDE_BUNDLES))
  await bundler.write(path.join(TARGET, `${required}.js`), {
    ...EMBEDDABLE,
    ...SIDE_OPTIONS,
    minify: true,
    keepNames: true,
    entryPoints: [source],
  });
copy('LICENSE');
if (flags.client) cpSync(path.join(import.meta.dirname, 'client-readme.md'), path.join(TARGET, 'README.md'));
const ownFields = flags.client ? { bin: addStandIns(TARGET, version) } : await addCluster();
unlinkMissingFiles(TARGET);
writeFileSync(path.join(TARGET, 'THIRD-PARTY-NOTICES.txt'), noticesOf(bundler.inputs));
writeFileSync(path.join(TARGET, 'package.json'), `${JSON.stringify({ ...manifest(), ...ownFields }, undefined, 2)}\n`);
pack();

/** Adds all that the client's package lacks, and returns the fields of the manifest for it. */
async function addCluster() {
  await addPrograms(bundler, TARGET, { bin, commit: commit() });
  for (const entry of [ENTRIES.jobs, ENTRIES.testing]) await addBundle(bundler, TARGET, entry);
  bundler.inputs.add(KERNEL_LIBRARY);
  for (const [built, packed] of Object.entries(PAGES)) {
    const folder = path.join(WORKSPACE, 'dist', built);
    cpSync(folder, path.join(TARGET, packed), { recursive: true, filter: (file) => path.basename(file) !== BUNDLED });
    /** @type {string[]} */
    const files = readJson(path.join(folder, BUNDLED));
    for (const file of files) bundler.inputs.add(file);
  }
  for (const file of [...PAGES_OUTSIDE_DOCS, 'protos', 'docs', 'deploy', 'examples']) copy(file);
  // The decisions are for people who have the source before them.
  rmSync(path.join(TARGET, 'docs/internals/decisions'), { recursive: true, force: true });
  addJavaProtos();
  return {
    bin,
    // The bundles contain all other packages. These find their native code next to their own files.
    dependencies,
    // An install script fails where its package has no binary. A program that only uses the SDK needs none of these.
    optionalDependencies,
    // Yarn must unpack the package, because an executor starts without Yarn's loader, and cannot read a zip file.
    preferUnplugged: true,
  };
}

/** Copies the protos for Java. There the getter of `Entry.key_bytes` clashes with one of `key`, and programs in other languages use that name. */
function addJavaProtos() {
  const folder = path.join(TARGET, 'protos-java');
  cpSync(path.join(TARGET, 'protos'), folder, { recursive: true, filter: (file) => !/\.(md|yaml)$/.test(file) });
  const store = path.join(folder, 'synod/store/v1/store.proto');
  writeFileSync(
    store,
    readFileSync(store, 'utf8').replace(' key_bytes = 2;', ' raw_key = 2 [json_name = "keyBytes"];'),
  );
}

/** Returns the commit of the sources. Without a repository, as in the build of the image, SYNOD_COMMIT may name it. */
function commit() {
  if (!existsSync(path.join(WORKSPACE, '.git'))) return process.env['SYNOD_COMMIT'] ?? '';
  const describe = ['describe', '--always', '--dirty', '--abbrev=8', '--exclude=*'];
  return spawnSync('git', describe, { cwd: WORKSPACE, encoding: 'utf8' }).stdout?.trim() ?? '';
}

function manifest() {
  const entries = Object.entries({ ...ENTRIES, ...ADAPTER_ENTRIES });
  const exported = entries.map(
    ([name, { file }]) =>
      /** @type {const} */ ([
        name === 'index' ? '.' : `./${name}`,
        {
          import: { types: `./${name}.d.mts`, default: `./${name}.mjs` },
          require: { types: `./${name}.d.cts`, default: `./${file}` },
        },
      ]),
  );
  // A client that submits the file of a job compiles it with the application's esbuild.
  // DuckDB's versions are prereleases, which no range covers. The engine checks the version when it loads the package.
  const peers = { ...PEERS, ...(flags.client ? { esbuild: '*' } : { '@duckdb/node-api': '2.0.1-r.2' }) };
  return {
    name: 'synod',
    version,
    description,
    license,
    engines,
    files: readdirSync(TARGET),
    exports: {
      ...Object.fromEntries(exported),
      ...(!flags.client && { './protos/*': './protos/*' }),
      './package.json': './package.json',
    },
    // With `"module": "commonjs"`, TypeScript 5 ignores `exports`, and reads these three fields.
    main: './index.cjs',
    types: './index.d.cts',
    typesVersions: { '*': Object.fromEntries(entries.map(([name]) => [name, [`./${name}.d.cts`]])) },
    peerDependencies: peers,
    peerDependenciesMeta: Object.fromEntries(Object.keys(peers).map((name) => [name, { optional: true }])),
  };
}

/** @param {string} file */
function copy(file) {
  // The Kubernetes guide creates a cluster's private keys below deploy/, and a run of an example leaves its data.
  const filter = (/** @type {string} */ source) =>
    !/^(certs|node_modules|\.synod|project\.json|tsconfig\.json)$|\.(key|pem)$/.test(path.basename(source));
  // The build of the image has only some of the files.
  if (existsSync(path.join(WORKSPACE, file)))
    cpSync(path.join(WORKSPACE, file), path.join(TARGET, file), { recursive: true, filter });
}

function pack() {
  // npm gives both packages one file name, so it must not write into a folder that has the other.
  const { status, stdout } = spawnSync('npm', ['pack', '--json'], {
    cwd: TARGET,
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
  });
  if (status !== 0) process.exit(1);
  /** @type {[{ filename: string, size: number, unpackedSize: number }]} */
  const [{ filename, size, unpackedSize }] = parsed(stdout);
  const name = `synod${SUFFIX}-${version}.tgz`;
  cpSync(path.join(TARGET, filename), path.join(FOLDER, name));
  rmSync(path.join(TARGET, filename));
  const megabytes = (/** @type {number} */ bytes) => `${(bytes / 1e6).toFixed(1)} MB`;
  process.stdout.write(
    `${name}: ${megabytes(size)}, ${megabytes(unpackedSize)} unpacked; install it with: npm install ./${name}\n`,
  );
}
