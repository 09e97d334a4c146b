// Checks the command line and the machine, and then runs `isolated-main.ts` in namespaces of its own.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { isolated, missing } from './machines/isolation';
import { argumentsOf, optionsOf, USAGE } from './options';

/** Exit code if this machine cannot run a storm. Test drivers such as Automake's treat this code as a skipped test. */
const NOT_RUN = 77;

async function main(): Promise<number> {
  const options = optionsOf(process.argv.slice(2));
  const needs = missing();
  if (needs !== undefined) {
    process.stdout.write(`not run: storm (needs ${needs})\n`);
    return NOT_RUN;
  }
  const { folder } = options;
  if (existsSync(folder) && readdirSync(folder).length > 0)
    throw new Error(`${folder} is not empty; name a new folder`);
  mkdirSync(folder, { recursive: true });
  return isolated(path.join(__dirname, 'isolated-main.js'), [...argumentsOf(options), '--folder', folder]);
}

main().then(
  (code) => process.exit(code),
  (error: Error) => {
    process.stderr.write(`error: ${error.message}\n${USAGE}\n`);
    process.exit(2);
  },
);
