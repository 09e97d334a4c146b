// @ts-check
// The command line of a campaign.
import { parseArgs } from 'node:util';
import { PART_NAMES } from './parts.mjs';

/** Longest time that a timer can hold. */
export const MINUTES_MAX = 24 * 24 * 60;

export const USAGE = `usage: npm run campaign -- [PART[:TEXT] …] [--minutes N] [--rounds N]
  PART          ${PART_NAMES.join(', ')}; all by default
  PART:TEXT     only the areas or files whose name contains the text, such as simulation:splits or e2e:backup
  --minutes N   stop after this time, and until then begin further rounds; 0 only prints the results so far
  --rounds N    stop after this round; 1 by default, unless --minutes is given
or:    npm run campaign -- storm [--minutes N] [--seed N] [--distance MS] [--splits] [--lasting KIND] [--folder DIR] [--sabotage]`;

/**
 * Reads the command line. Throws an error that names a wrong option.
 * @param {readonly string[]} args
 */
export function optionsOf(args) {
  const [text, flag] = /** @type {const} */ ([{ type: 'string' }, { type: 'boolean' }]);
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      minutes: text,
      rounds: text,
      help: flag,
      seed: text,
      distance: text,
      lasting: text,
      folder: text,
      splits: flag,
      sabotage: flag,
    },
  });
  const { minutes, rounds, help = false, ...ofStorm } = values;
  if (minutes !== undefined && !(/^\d+(\.\d+)?$/.test(minutes) && Number(minutes) <= MINUTES_MAX))
    throw new RangeError(`--minutes is "${minutes}"; give a number from 0 to ${MINUTES_MAX}`);
  if (rounds !== undefined && !/^[1-9]\d*$/.test(rounds))
    throw new RangeError(`--rounds is "${rounds}"; give a whole number above 0`);
  const selectors = positionals.length === 0 ? PART_NAMES : positionals;
  const stormOptions = Object.entries(ofStorm).map(([name, value]) =>
    value === true ? `--${name}` : `--${name}=${value}`,
  );
  if (stormOptions.length > 0 && !selectors.includes('storm'))
    throw new RangeError(`${stormOptions.join(' ')} is only for the part storm`);
  const isSingleStorm = selectors.join() === 'storm' && args.length > 1 && rounds === undefined && minutes !== '0';
  return {
    help,
    selectors,
    minutes: Number(minutes ?? MINUTES_MAX),
    rounds: Number(rounds ?? (minutes === undefined ? 1 : Infinity)),
    stormOptions,
    /** Arguments of a storm that runs outside the ledger, such as the replay of a failure. */
    singleStorm: isSingleStorm
      ? [...(minutes === undefined ? [] : [`--minutes=${minutes}`]), ...stormOptions]
      : undefined,
  };
}
