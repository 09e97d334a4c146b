import { randomInt } from 'node:crypto';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { LASTING_KINDS, type LastingKind } from './faults/lasting';

const LASTING_CHOICES = ['any', ...LASTING_KINDS] as const;

export const USAGE = `usage: npm run campaign -- storm [--minutes N] [--seed N] [--distance MS] [--splits] [--lasting KIND] [--folder DIR] [--sabotage]
  --minutes N   duration; 10 by default. The last round is finished.
  --seed N      seed of the faults; random by default
  --distance MS round trip between all machines; none by default
  --splits      split shards during the faults
  --lasting KIND give every round a fault that stays, and not only every third: ${LASTING_CHOICES.join(', ')}
  --folder DIR  new folder for the report and the logs; storms/TIME by default
  --sabotage    lose acknowledged writes on purpose, to see the checkers fail`;

export interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly roundTripMs: number;
  readonly splits: boolean;
  readonly lasting: LastingKind | 'any' | undefined;
  readonly folder: string;
  readonly sabotage: boolean;
}

/** Reads the command line, and fills in the defaults. Throws an error that names a wrong option. */
export function optionsOf(args: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      minutes: text,
      seed: text,
      distance: text,
      splits: { type: 'boolean' },
      lasting: text,
      folder: text,
      sabotage: { type: 'boolean' },
    },
  });
  const {
    minutes = '10',
    seed = String(randomInt(2 ** 31)),
    distance = '0',
    splits = false,
    sabotage = false,
  } = values;
  if (!(Number(minutes) > 0)) throw new RangeError(`--minutes is "${minutes}"; give a number above 0`);
  if (!/^\d{1,15}$/.test(seed)) throw new RangeError(`--seed is "${seed}"; give a whole number of up to 15 digits`);
  if (!/^\d{1,3}$/.test(distance)) throw new RangeError(`--distance is "${distance}"; give 0 to 999 milliseconds`);
  const lasting = LASTING_CHOICES.find((choice) => choice === values.lasting);
  if (lasting !== values.lasting)
    throw new RangeError(`--lasting is "${values.lasting}"; give one of ${LASTING_CHOICES.join(', ')}`);
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '-');
  const folder = path.resolve(values.folder ?? path.join('storms', time));
  return {
    minutes: Number(minutes),
    seed: Number(seed),
    roundTripMs: Number(distance),
    splits,
    lasting,
    folder,
    sabotage,
  };
}

/** Returns the arguments that repeat a storm. */
export function argumentsOf({ minutes, seed, roundTripMs, splits, lasting, sabotage }: Options): string[] {
  const distance = roundTripMs > 0 ? ['--distance', String(roundTripMs)] : [];
  return [
    '--minutes',
    String(minutes),
    '--seed',
    String(seed),
    ...distance,
    ...(splits ? ['--splits'] : []),
    ...(lasting === undefined ? [] : ['--lasting', lasting]),
    ...(sabotage ? ['--sabotage'] : []),
  ];
}
