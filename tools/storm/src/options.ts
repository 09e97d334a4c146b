import { randomInt } from 'node:crypto';
import path from 'node:path';
import { parseArgs } from 'node:util';

export const USAGE = `usage: npm run campaign -- storm [--minutes N] [--seed N] [--folder DIR] [--sabotage]
  --minutes N   duration; 10 by default. The last round is finished.
  --seed N      seed of the faults; random by default
  --folder DIR  new folder for the report and the logs; storms/TIME by default
  --sabotage    lose acknowledged writes on purpose, to see the checkers fail`;

export interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly folder: string;
  readonly sabotage: boolean;
}

/** Reads the command line, and fills in the defaults. Throws an error that names a wrong option. */
export function optionsOf(args: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: { minutes: text, seed: text, folder: text, sabotage: { type: 'boolean' } },
  });
  const { minutes = '10', seed = String(randomInt(2 ** 31)), sabotage = false } = values;
  if (!(Number(minutes) > 0)) throw new RangeError(`--minutes is "${minutes}"; give a number above 0`);
  if (!/^\d{1,15}$/.test(seed)) throw new RangeError(`--seed is "${seed}"; give a whole number of up to 15 digits`);
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '-');
  const folder = path.resolve(values.folder ?? path.join('storms', time));
  return { minutes: Number(minutes), seed: Number(seed), folder, sabotage };
}

/** Returns the arguments that repeat a storm. */
export function argumentsOf({ minutes, seed, sabotage }: Options): string[] {
  return ['--minutes', String(minutes), '--seed', String(seed), ...(sabotage ? ['--sabotage'] : [])];
}
