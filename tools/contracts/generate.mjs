#!/usr/bin/env node
// Generates libs/network/messages/src/gen/ from protos/: the TypeScript types of all messages, the schema for the
// codecs, the fast paths of frequent messages, and the descriptor set for reflection. Does nothing if protos/ and this
// generator have not changed since the last run.
//   node tools/contracts/generate.mjs [--force]
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { buf, PROTOS, WORKSPACE } from './buf.mjs';
import { fastCodecs } from './fast-codecs.mjs';
import { typeIndex } from './type-index.mjs';

const require = createRequire(import.meta.url);
const GEN = path.join(WORKSPACE, 'libs/network/messages/src/gen');
const STAMP = path.join(GEN, '.stamp');
const LOADER_OPTIONS = path.join(WORKSPACE, 'libs/network/messages/src/loader-options.json');
/** Protos that reflection serves, but that the package must not ship, because users have them already. */
const REFLECTED = path.join(import.meta.dirname, 'reflected');

const stamp = stampOf([
  ...filesBelow(PROTOS, '.proto'),
  ...filesBelow(REFLECTED, '.proto'),
  ...filesBelow(import.meta.dirname, '.mjs'),
  LOADER_OPTIONS,
  require.resolve('@grpc/proto-loader/package.json'),
  require.resolve('protobufjs/package.json'),
]);
const upToDate = existsSync(STAMP) && readFileSync(STAMP, 'utf8') === stamp;
if (!upToDate || process.argv.includes('--force')) generate();

function generate() {
  // Generate into a temporary folder on the same disk, then rename each file. A compiler that runs at the same time
  // always finds complete files.
  mkdirSync(GEN, { recursive: true });
  const fresh = mkdtempSync(path.join(WORKSPACE, 'node_modules/.synod-generate-'));
  try {
    writeTypes(fresh);
    const root = loadSchema();
    for (const folder of ['packages', 'fast']) mkdirSync(path.join(fresh, folder));
    for (const [name, text] of [...typeIndex(root), ...fastCodecs(root)]) writeFileSync(path.join(fresh, name), text);
    writeFileSync(path.join(fresh, 'schema.ts'), schemaModule(root));
    replaceTree(fresh, GEN);
    writeFileSync(STAMP, stamp);
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
}

/** Generates one type file for each protobuf message. Runs proto-loader's generator with the same options as the codecs. */
function writeTypes(folder) {
  const { longs, enums, defaults, oneofs } = JSON.parse(readFileSync(LOADER_OPTIONS, 'utf8'));
  execFileSync(
    process.execPath,
    [
      require.resolve('@grpc/proto-loader/build/bin/proto-loader-gen-types.js'),
      `--longs=${longs}`,
      `--enums=${enums}`,
      ...(defaults ? ['--defaults'] : []),
      ...(oneofs ? ['--oneofs'] : []),
      '--includeDirs=.',
      '--grpcLib=@grpc/grpc-js',
      `--outDir=${folder}`,
      ...protoNames(),
    ],
    { cwd: PROTOS, stdio: ['ignore', 'ignore', 'inherit'] },
  );
  // The generator also writes one file for each .proto, named without its folder. Remove these files: nobody needs
  // them, and two with the same name would overwrite each other.
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isFile()) rmSync(path.join(folder, entry.name));
  }
}

/** Parses the .proto files. Field names are converted to camel case to match the TypeScript types. */
function loadSchema() {
  const { Root } = require('protobufjs');
  require('@grpc/proto-loader'); // Importing proto-loader registers google/protobuf/*.proto with protobufjs.
  const root = new Root();
  root.resolvePath = (_importer, name) => (name.startsWith('google/protobuf/') ? name : path.join(PROTOS, name));
  root.loadSync(protoNames());
  return root.resolveAll();
}

function schemaModule(root) {
  const descriptorSet = Buffer.concat(
    [PROTOS, REFLECTED].map((folder) => buf(['build', '--as-file-descriptor-set', '--output', '-'], folder)),
  );
  return [
    '// Generated from protos/ by tools/contracts/generate.mjs.',
    '/** The schema in protobufjs JSON. Text, because parsing it takes a fraction of what an object literal does. */',
    `export const SCHEMA_JSON = ${JSON.stringify(JSON.stringify(root.toJSON()))};`,
    '/** A google.protobuf.FileDescriptorSet of every file and all its imports, in Brotli and base64. Each program has a copy. */',
    `export const COMPRESSED_DESCRIPTOR_SET = '${brotliCompressSync(descriptorSet).toString('base64')}';`,
    '',
  ].join('\n');
}

function protoNames() {
  return filesBelow(PROTOS, '.proto').map((file) => path.relative(PROTOS, file));
}

function filesBelow(folder, suffix) {
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => path.join(folder, name));
}

function stampOf(files) {
  const hash = createHash('sha256');
  for (const file of files)
    hash
      .update(`${path.relative(WORKSPACE, file)}\0`)
      .update(readFileSync(file))
      .update('\0');
  return hash.digest('hex');
}

/** Makes `target` contain exactly the files of `source`. Each file is replaced atomically. */
function replaceTree(source, target) {
  const wanted = new Set(filesBelow(source, '.ts').map((file) => path.relative(source, file)));
  for (const name of wanted) {
    mkdirSync(path.dirname(path.join(target, name)), { recursive: true });
    renameSync(path.join(source, name), path.join(target, name));
  }
  for (const file of filesBelow(target, '.ts')) {
    if (!wanted.has(path.relative(target, file))) rmSync(file);
  }
}
