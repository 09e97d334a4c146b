import { UsageError } from '@synod/service-kit';
import { proseText } from './terminal';

/**
 * Error for a conditional write whose condition was false. The command exits with code 3, so a script can tell that nothing was written.
 */
export class ConditionError extends Error {}

/** Formats an error as one line for stderr, without a stack trace. */
export function lineOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return `error: ${proseText(text.replaceAll(/\s*\n\s*/g, ' ').trim())}\n`;
}

/** Prints a failure that a running service outlasts, such as a damaged file that it replaces. */
export function printError(text: string): void {
  process.stderr.write(lineOf(text));
}

export function exitCodeOf(error: unknown): 1 | 2 | 3 {
  if (error instanceof ConditionError) return 3;
  return error instanceof UsageError ? 2 : 1;
}

/** Ends the process when its output cannot be written. A closed pipe is not a failure: the reader, such as `head`, needs no more output. */
export function endOfOutput(error: NodeJS.ErrnoException): never {
  if (error.code === 'EPIPE') process.exit(0);
  process.stderr.write(lineOf(new Error(`the output cannot be written: ${error.message}`)));
  process.exit(1);
}
