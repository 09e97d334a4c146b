import { createInterface } from 'node:readline';
import { UsageError } from '@synod/service-kit';

/**
 * Asks on the terminal before a step that cannot be undone, and throws unless the answer is yes.
 * @param refusal message of the error, such as `nothing was split`
 */
export async function confirm(question: string, refusal: string): Promise<void> {
  if (!process.stdin.isTTY) throw new UsageError(`${refusal}; without a terminal, confirm with --yes`);
  process.stderr.write(`${question} [y/N] `);
  const lines = createInterface({ input: process.stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (answer.done === true || !/^y(es)?$/i.test(answer.value.trim())) throw new Error(refusal);
}
