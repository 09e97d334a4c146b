#!/usr/bin/env node
// Checks protos/ with buf: lint rules, format, and compatibility with every release. Exits with 1 if a check fails.
//   node tools/contracts/check.mjs [FOLDER]      checks protos/ or a copy of it
//   node tools/contracts/check.mjs --freeze      keeps the present protos as those of the version in package.json
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { buf, PROTOS, WORKSPACE } from './buf.mjs';

const [folder = PROTOS] = process.argv.slice(2).filter((argument) => !argument.startsWith('--'));
const RELEASED = path.join(import.meta.dirname, 'testdata');

if (process.argv.includes('--freeze')) {
  const { version } = JSON.parse(readFileSync(path.join(WORKSPACE, 'package.json'), 'utf8'));
  const image = buf(['build', '--exclude-source-info', '--output', '-'], folder);
  writeFileSync(path.join(RELEASED, `${version}.binpb`), image, { flag: 'wx' });
}

const CHECKS = [
  { name: 'lint', args: ['lint'] },
  { name: 'format', args: ['format', '--diff', '--exit-code'] },
  ...readdirSync(RELEASED).map((image) => ({
    name: `compatibility with ${path.basename(image, '.binpb')}`,
    args: ['breaking', '--against', path.join(RELEASED, image)],
  })),
];

const failed = CHECKS.filter(({ args }) => !passes(args)).map(({ name }) => name);
if (failed.length > 0) {
  process.stderr.write(`protos: ${failed.join(', ')} failed; see protos/synod/README.md for the conventions\n`);
  process.exitCode = 1;
}

/** Runs one check and prints its output to standard error. Returns whether it passed. */
function passes(args) {
  try {
    buf(args, folder);
    return true;
  } catch (error) {
    if (error.stdout === undefined) throw error;
    process.stderr.write(error.stdout);
    return false;
  }
}
