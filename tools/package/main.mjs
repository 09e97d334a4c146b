#!/usr/bin/env node
// Makes the npm package `synod`: the SDK with its types, the command line, all services, the playground, the manual and the deployment files.
//   npm run package [-- FOLDER]      writes dist/package/, and synod-VERSION.tgz in the folder (default: this one)
//   … --tarball-only                 leaves dist/package/ alone, so that several builds can run at once
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { addTracing, BANNER, bundleOptions, WORKSPACE } from '../build/build.mjs';
import { ADAPTER_ENTRIES, addAdapters, PEER_FIELDS } from './adapters.mjs';
import { declarations } from './declarations.mjs';
import { EMBEDDABLE } from './embeddable.mjs';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { 'tarball-only': { type: 'boolean' } },
});
const FOLDER = path.resolve(positionals[0] ?? WORKSPACE);
const TARGET = path.join(WORKSPACE, flags['tarball-only'] ? `dist/package-${process.pid}` : 'dist/package');
if (flags['tarball-only']) process.on('exit', () => rmSync(TARGET, { recursive: true, force: true }));
// npm reads the commands and dependencies of a package from git before the build, so the workspace's manifest must have them.
const { version, license, description, engines, bin, dependencies, optionalDependencies } = json('package.json');

/**
 * Package entry points. Each lists its source module (`source`), output bundle (`file`), exports (`names`) and type declaration paths
 * (`types`).
 */
const ENTRIES = {
  index: {
    file: 'index.cjs',
    source: 'libs/sdk/src/sdk.ts',
    names: [
      'connect',
      'SynodError',
      'LockBusyError',
      'PermanentError',
      'RetryLaterError',
      'timeOf',
      'recordType',
      'allOf',
      'anyOf',
      'between',
      'contains',
      'endsWith',
      'equals',
      'gt',
      'gte',
      'lt',
      'lte',
      'not',
      'oneOf',
      'startsWith',
      'sortableId',
    ],
    types: [
      'libs/runtime/src/errors.ts',
      'libs/sdk/src/api',
      'libs/sdk/src/collections/operators.ts',
      'libs/sdk/src/collections/record-type.ts',
      'libs/sdk/src/collections/sortable-id.ts',
      'libs/sdk/src/connect.ts',
      'libs/sdk/src/coordination/lock-busy-error.ts',
      'libs/sdk/src/queues/handler-errors.ts',
      'libs/sdk/src/store/time.ts',
    ],
  },
  jobs: {
    file: 'jobs.cjs',
    source: 'libs/sdk/src/jobs-module.ts',
    names: [
      'defineJob',
      'runLocal',
      ...'allOf anyOf between contains endsWith equals gt gte lt lte not oneOf startsWith'.split(' '),
    ],
    types: [
      'libs/jobs/engine/src/api',
      'libs/jobs/engine/src/local/run-local.ts',
      'libs/sdk/src/api/conditions.ts',
      'libs/sdk/src/collections/operators.ts',
    ],
  },
  testing: {
    // This module starts `main.js` in its own folder.
    file: 'programs/cli/testing.cjs',
    source: 'apps/cli/src/testing-module.ts',
    names: ['startCluster', 'shareCluster', 'testNamespace'],
    types: ['apps/cli/src/cluster-types.ts', 'apps/cli/src/start-cluster.ts', 'apps/cli/src/shared-cluster.ts'],
  },
};

rmSync(TARGET, { recursive: true, force: true });
mkdirSync(TARGET, { recursive: true });
addPrograms();
cpSync(path.join(WORKSPACE, 'dist/playground'), path.join(TARGET, 'playground'), { recursive: true });
for (const [name, entry] of Object.entries(ENTRIES)) await addEntry(name, entry);
await addAdapters(TARGET);
await addTracing(TARGET, EMBEDDABLE);
for (const file of ['README.md', 'README.zh-CN.md', 'CHANGELOG.md', 'LICENSE', 'protos', 'docs', 'deploy', 'examples'])
  copy(file);
addJavaProtos();
writeFileSync(path.join(TARGET, 'package.json'), `${JSON.stringify(manifest(), undefined, 2)}\n`);
pack();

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

/** Bundles one entry point as CommonJS. Also writes an ES module that re-exports the same objects. */
async function addEntry(name, { file, source, names, types }) {
  await build(
    bundleOptions({
      ...EMBEDDABLE,
      entryPoints: [path.join(WORKSPACE, source)],
      outfile: path.join(TARGET, file),
      sourcemap: false,
      inject: name === 'jobs' ? [] : [path.join(WORKSPACE, 'tools/package/real-timers.mjs')],
    }),
  );
  // Node scans an imported CommonJS file for its exports, which takes longer than loading the bundle. So the ES module imports a short file.
  const list = `{ ${names.join(', ')} }`;
  writeFileSync(
    path.join(TARGET, `${name}-names.cjs`),
    `const ${list} = require('./${file}');\nmodule.exports = ${list};\n`,
  );
  writeFileSync(path.join(TARGET, `${name}.mjs`), `export ${list} from './${name}-names.cjs';\n`);
  const text = declarations(types.flatMap(sourcesIn), names);
  for (const extension of ['d.cts', 'd.mts']) writeFileSync(path.join(TARGET, `${name}.${extension}`), text);
}

/** Copies the bundles of the CLI and of all services. They share the folder `protos` at the root of the package. */
function addPrograms() {
  const apps = path.join(WORKSPACE, 'dist/apps');
  const filter = (source) => !/\.(map|lines|cache)$/.test(source) && path.basename(source) !== 'protos';
  cpSync(apps, path.join(TARGET, 'programs'), { recursive: true, filter });
  const stamped = `${BANNER} var PACKAGED_COMMIT = ${JSON.stringify(commit())};`;
  mkdirSync(path.join(TARGET, 'bin'));
  for (const [name, file] of Object.entries(bin)) {
    const app = name === 'synod' ? 'cli' : name.slice('synod-'.length);
    const command = `#!/usr/bin/env node\nrequire('../programs/${app}/main.js');\n`;
    writeFileSync(path.join(TARGET, file), command, { mode: 0o755 });
    const bundle = path.join(TARGET, 'programs', app, 'main.bundle.js');
    writeFileSync(bundle, readFileSync(bundle, 'utf8').replace(BANNER, stamped));
    // All programs have the same bundle for tracing, so the package keeps one.
    const tracing = path.join(TARGET, 'programs', app, 'opentelemetry.js');
    if (app !== 'cli') writeFileSync(tracing, "module.exports = require('../cli/opentelemetry.js');\n");
  }
}

/** Returns the commit of the sources. Without a repository, as in the build of the image, SYNOD_COMMIT may name it. */
function commit() {
  if (!existsSync(path.join(WORKSPACE, '.git'))) return process.env.SYNOD_COMMIT ?? '';
  const describe = ['describe', '--always', '--dirty', '--abbrev=8', '--exclude=*'];
  return spawnSync('git', describe, { cwd: WORKSPACE, encoding: 'utf8' }).stdout?.trim() ?? '';
}

function manifest() {
  const exported = ([name, { file }]) => ({
    import: { types: `./${name}.d.mts`, default: `./${name}.mjs` },
    require: { types: `./${name}.d.cts`, default: `./${file}` },
  });
  const point = (name) => (name === 'index' ? '.' : `./${name}`);
  return {
    name: 'synod',
    version,
    description,
    license,
    engines,
    bin,
    files: readdirSync(TARGET),
    exports: {
      ...Object.fromEntries(
        Object.entries({ ...ENTRIES, ...ADAPTER_ENTRIES }).map((entry) => [point(entry[0]), exported(entry)]),
      ),
      './protos/*': './protos/*',
      './package.json': './package.json',
    },
    // The bundles contain all other packages. These find their native code next to their own files.
    dependencies,
    // An install script fails where its package has no binary. A program that only uses the SDK needs none of these.
    optionalDependencies,
    ...PEER_FIELDS,
  };
}

function copy(file) {
  // The Kubernetes guide creates a cluster's private keys below deploy/, and a run of an example leaves its data.
  const filter = (source) =>
    !/^(certs|node_modules|\.synod|project\.json|tsconfig\.json)$|\.(key|pem)$/.test(path.basename(source));
  try {
    cpSync(path.join(WORKSPACE, file), path.join(TARGET, file), { recursive: true, filter });
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
  }
}

function pack() {
  mkdirSync(FOLDER, { recursive: true });
  const { status, stdout } = spawnSync('npm', ['pack', '--json', '--pack-destination', FOLDER], {
    cwd: TARGET,
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
  });
  if (status !== 0) process.exit(1);
  const [{ filename, size, unpackedSize }] = JSON.parse(stdout);
  const megabytes = (bytes) => `${(bytes / 1e6).toFixed(1)} MB`;
  process.stdout.write(
    `${filename}: ${megabytes(size)}, ${megabytes(unpackedSize)} unpacked; install it with: npm install ./${filename}\n`,
  );
}

function json(file) {
  return JSON.parse(readFileSync(path.join(WORKSPACE, file), 'utf8'));
}

/** Expands a file or folder path into a list of source file paths. */
function sourcesIn(place) {
  if (place.endsWith('.ts')) return [path.join(WORKSPACE, place)];
  return readdirSync(path.join(WORKSPACE, place)).map((name) => path.join(WORKSPACE, place, name));
}
