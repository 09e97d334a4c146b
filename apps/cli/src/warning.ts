import type { WarningName } from '@synod/runtime';
import { proseText } from './terminal';

/** Prints a warning as one line. The name proves that the table `WARNINGS` allows it. */
export function warn(_name: WarningName, text: string): void {
  process.stderr.write(`warning: ${proseText(text.replaceAll('\n', ' '))}\n`);
}
