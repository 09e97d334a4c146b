#!/usr/bin/env node
// Checks protos/ with buf: lint rules, format, and compatibility with the latest release. Exits with 1 if a check fails.
//   node tools/contracts/check.mjs [FOLDER]      checks protos/ or a copy of it
//   node tools/contracts/check.mjs --freeze      keeps the present protos as those of the latest release, the version in package.json
import { buf, PROTOS } from './buf.mjs';
import { freeze, latestRelease, promisedImage } from './released.mjs';

const [folder = PROTOS] = process.argv.slice(2).filter((argument) => !argument.startsWith('--'));

if (process.argv.includes('--freeze')) freeze(folder);

const CHECKS = [
  { name: 'lint', args: ['lint'] },
  { name: 'format', args: ['format', '--diff', '--exit-code'] },
  {
    name: `compatibility with ${latestRelease()}`,
    args: ['breaking', '--against', '-#format=json'],
    input: promisedImage(),
  },
];

const failed = CHECKS.filter((check) => !passes(check)).map(({ name }) => name);
if (failed.length > 0) {
  process.stderr.write(`protos: ${failed.join(', ')} failed; see protos/synod/README.md for the conventions\n`);
  process.exitCode = 1;
}

/** Runs one check and prints its output to standard error. Returns whether it passed. */
function passes({ args, input }) {
  try {
    buf(args, folder, input);
    return true;
  } catch (error) {
    if (error.stdout === undefined) throw error;
    process.stderr.write(error.stdout);
    return false;
  }
}
