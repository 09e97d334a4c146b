import { UsageError } from '@synod/service-kit';
import type { Command } from 'commander';
import { CONNECTION_OPTIONS } from './session';
import { warn } from './terminal';

/**
 * Makes a command and its subcommands refuse two values for one option. The parser keeps only the last, so `purge --id a --id b` would
 * leave a message. A connection option gets a warning instead, because a caller may override the value in a shell alias.
 */
export function refusingRepeats(command: Command): Command {
  for (const option of command.options) {
    let earlier: string | undefined;
    command.on(`option:${option.name()}`, (value: string | undefined) => {
      if (earlier !== undefined && earlier !== value) {
        if (option.helpGroupHeading !== CONNECTION_OPTIONS)
          throw new UsageError(`${option.long} is given twice, but takes one value`);
        warn(`${option.long} is given twice; the last value counts`);
      }
      earlier = value;
    });
  }
  for (const subcommand of command.commands) refusingRepeats(subcommand);
  return command;
}
