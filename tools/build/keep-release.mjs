#!/usr/bin/env node
// @ts-check
// Keeps the services and the SDK of the present commit for the test of the next upgrade. See apps/cli/testdata/README.md.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

import { bundleOptions, WORKSPACE } from './build.mjs';
import { importNames } from './projects.mjs';

/** Source of each kept file. A worker starts its executor, which starts a watchdog. */
const SOURCES = {
  consensus: 'apps/consensus/src/main.ts',
  'storage-shard': 'apps/storage-shard/src/main.ts',
  'txn-coordinator': 'apps/txn-coordinator/src/main.ts',
  'mapreduce-master': 'apps/mapreduce-master/src/main.ts',
  'mapreduce-worker': 'apps/mapreduce-worker/src/main.ts',
  'executor-main': 'apps/mapreduce-worker/src/executor-main.ts',
  'watchdog-main': 'apps/mapreduce-worker/src/watchdog-main.ts',
  sdk: importNames()['@synod/sdk'],
};

const { version } = JSON.parse(readFileSync(path.join(WORKSPACE, 'package.json'), 'utf8'));
const FOLDER = path.join(WORKSPACE, 'apps/cli/testdata', version);

/**
 * @param {string} name
 * @param {Uint8Array | string} contents
 */
function keep(name, contents) {
  writeFileSync(path.join(FOLDER, `${name}.gz`), gzipSync(contents, { level: 9 }));
}

// Fails if the folder exists, because kept programs never change.
mkdirSync(FOLDER);
for (const [name, source] of Object.entries(SOURCES)) {
  // Packages stay outside, to keep the repository small.
  const options = { entryPoints: [source], packages: 'external', minifyWhitespace: true, sourcemap: false };
  const { outputFiles = [] } = await build({ ...bundleOptions(options), write: false });
  for (const { contents } of outputFiles) keep(`${name}.js`, contents);
}

// The services that serve with grpc-js read the .proto files when they start.
const PROTOS = path.join(WORKSPACE, 'protos');
const protos = readdirSync(PROTOS, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.proto'))
  .sort()
  .map((file) => [file, readFileSync(path.join(PROTOS, file), 'utf8')]);
keep('protos.json', JSON.stringify(Object.fromEntries(protos)));
