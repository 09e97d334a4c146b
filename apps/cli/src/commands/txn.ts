import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { Command } from 'commander';
import { decodeText, SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { escapeBytes } from '../format';
import { withClient, withNamespace, type EndpointOptions } from '../session';
import { withTrace } from '../story-text';
import { parseScript, type Step } from '../txn-script';

export function txnCommand(): Command {
  return withTrace(withNamespace(new Command('txn')))
    .summary('Run a script as one transaction.')
    .description(
      'Run a script as one transaction, and print the values that it gets. Each line has one of the forms get "k", put "k" "v", del "k" and incr "k" [amount]. Keys and values are JSON strings.',
    )
    .argument('[file]', 'script, or - for standard input', '-')
    .action(async (file: string, options: EndpointOptions) => {
      if (file === '-' && process.stdin.isTTY) {
        process.stderr.write('Type lines such as put "a" "1" and get "a". Ctrl-D runs them, Ctrl-C runs nothing.\n');
      }
      const bytes = await (file === '-' ? buffer(process.stdin) : contentOf(file));
      const steps = parseScript(decodeText(bytes, file === '-' ? 'the script' : `the script ${file}`));
      const gets = await withClient(options, (client) => run(client, steps));
      // Print values only after the commit. Values from a run that did not commit may be wrong.
      for (const { key, value } of gets) {
        process.stdout.write(`${escapeBytes(key)}${value === undefined ? '' : `\t${escapeBytes(value)}`}\n`);
      }
    });
}

function run(client: Client, steps: readonly Step[]): Promise<{ key: Buffer; value: Uint8Array | undefined }[]> {
  return client.transaction(async (transaction) => {
    const gets: { key: Buffer; value: Uint8Array | undefined }[] = [];
    for (const step of steps) {
      switch (step.kind) {
        case 'get':
          gets.push({ key: step.key, value: await transaction.getBytes(step.key) });
          break;
        case 'put':
          transaction.put(step.key, step.value);
          break;
        case 'incr':
          transaction.increment(step.key, step.by);
          break;
        case 'del':
          transaction.delete(step.key);
      }
    }
    return gets;
  });
}

async function contentOf(file: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    throw new SynodError('not-found', `the script ${file} cannot be read: ${(error as Error).message}`);
  }
}
