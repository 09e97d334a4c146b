// Rule of both imports for a record or a key that exists. Invariant `imports-replace-nothing-unasked`: without a flag, an equal one passes,
// and a different one stops the import. An import compares twice: before its first write, so that a refusal changes nothing, and with each
// write, because others may write meanwhile.
import { SynodError } from '@synod/runtime';
import { type Command, Option } from 'commander';
import { countText } from '../units';

export interface ExistingOptions {
  readonly replace?: boolean | undefined;
  readonly keepExisting?: boolean | undefined;
}

/** Numbers of lines by outcome. */
export interface Imported {
  written: number;
  expired: number;
  /** Lines whose key existed, and was kept. */
  kept: number;
  /** Lines that were stored already, with the same value and deadline. */
  equal: number;
}

export type Unit = 'key' | 'record';

export function withExistingOptions(command: Command, unit: Unit): Command {
  return command
    .addOption(new Option('--replace', `overwrite ${unit}s that exist`).conflicts('keepExisting'))
    .option('--keep-existing', `leave ${unit}s that exist as they are`);
}

export function refusesChanges({ replace, keepExisting }: ExistingOptions): boolean {
  return replace !== true && keepExisting !== true;
}

export function nothingImported(): Imported {
  return { written: 0, expired: 0, kept: 0, equal: 0 };
}

export function lineCount({ written, expired, kept, equal }: Imported): number {
  return written + expired + kept + equal;
}

export function summaryOf({ written, expired, kept, equal }: Imported, unit: Unit): string {
  const skipped = [
    expired > 0 && `${expired} skipped as expired`,
    kept > 0 && `${kept} kept as they were`,
    equal > 0 && `${equal} stored already`,
  ];
  return [`${countText(written, unit)} written`, ...skipped.filter(Boolean)].join(', ');
}

/**
 * Returns the refusal of an import that would change stored data.
 * @param first name of the first record or key that differs
 */
export function changeRefusal(unit: Unit, first: string, count = 1): SynodError {
  const others = count > 1 ? `, and so ${count > 2 ? 'do' : 'does'} ${countText(count - 1, `more ${unit}`)}` : '';
  return new SynodError(
    'already-exists',
    `the ${unit} ${first} exists with another value or expiry${others}; pass --keep-existing to leave such ${unit}s, or --replace to overwrite them`,
  );
}
