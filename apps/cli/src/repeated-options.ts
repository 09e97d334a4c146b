import { UsageError } from '@synod/service-kit';
import type { Command } from 'commander';
import { repeated } from './security/repeated';

/**
 * Makes a command refuse two values for one option, unless the option collects them with `repeated`. The parser keeps only the last, so
 * `purge --id a --id b` would leave a message.
 */
export function refuseRepeats(command: Command): void {
  for (const option of command.options) {
    if (option.parseArg === repeated) continue;
    let earlier: string | undefined;
    command.on(`option:${option.name()}`, (value: string | undefined) => {
      if (earlier !== undefined && earlier !== value)
        throw new UsageError(`${option.long} is given twice, but takes one value; leave one out`);
      earlier = value;
    });
  }
}
