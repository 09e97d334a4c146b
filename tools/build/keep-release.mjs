#!/usr/bin/env node
// Keeps the programs of the present commit as an earlier release for the upgrade test. See apps/cli/testdata/README.md.
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

import { bundleOptions, WORKSPACE } from './build.mjs';

const [name] = process.argv.slice(2);
if (name === undefined) throw new Error('usage: keep-release.mjs store-version-N');
const FOLDER = path.join(WORKSPACE, 'apps/cli/testdata', name);

// Fails if the folder exists, because kept programs never change.
mkdirSync(FOLDER);
for (const service of ['consensus', 'storage-shard', 'txn-coordinator']) {
  const entryPoints = [`apps/${service}/src/main.ts`];
  // Packages stay outside, to keep the repository small.
  const { outputFiles } = await build(
    bundleOptions({ entryPoints, packages: 'external', minifyWhitespace: true, sourcemap: false, write: false }),
  );
  writeFileSync(path.join(FOLDER, `${service}.js.gz`), gzipSync(outputFiles[0].contents, { level: 9 }));
}
