// Runs the examples that the arguments name, each in a new namespace and a new folder. Prints their outcomes as one line of JSON.
import { randomBytes } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { formatWithOptions } from 'node:util';
import type { Outcome } from './example-project.ts';

const HANG_MS = 60_000;
const TOTALS_JOB = `import { defineJob } from 'synod/jobs';
export default defineJob({ map: ({ data, emit }) => emit(data.customer, data.cents), reduce: 'sum' });`;

const folder = process.cwd();
/** URLs of the copies of the set-up that the running example has loaded. */
const setups = new Set<string>();

// Node evaluates a module once for each URL, so this gives every example a set-up of its own.
registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context);
    if (specifier !== './example-setup.mts') return resolved;
    const url = `${resolved.url}?${process.env['SYNOD_NAMESPACE']}`;
    setups.add(url);
    return { ...resolved, url };
  },
});

async function run(file: string): Promise<Outcome> {
  const printed: string[] = [];
  console.log = (...values: unknown[]) =>
    printed.push(...formatWithOptions({ breakLength: Infinity }, ...values).split('\n'));
  process.env['SYNOD_NAMESPACE'] = randomBytes(8).toString('hex');
  process.chdir(mkdtempSync(path.join(folder, 'run-')));
  writeFileSync('totals.ts', TOTALS_JOB);
  try {
    await Promise.race([import(path.join(folder, file)), hang()]);
    for (const url of setups) await ((await import(url)) as { synod: AsyncDisposable }).synod[Symbol.asyncDispose]();
    return { file, printed };
  } catch (error) {
    return { file, printed, error: String(error) };
  } finally {
    setups.clear();
  }
}

async function hang(): Promise<never> {
  await pause(HANG_MS, undefined, { ref: false });
  throw new Error('does not end');
}

const outcomes: Outcome[] = [];
for (const file of process.argv.slice(2)) outcomes.push(await run(file));
process.stdout.write(`\n${JSON.stringify(outcomes)}\n`, () => process.exit(0));
