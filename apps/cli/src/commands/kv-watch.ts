import { once } from 'node:events';
import type { Command } from 'commander';
import type { KeyChange } from '@synod/sdk';
import { escapeBytes } from '../format';
import { withClient, withNamespace, type EndpointOptions } from '../session';
import { colorsOf } from '../terminal';

interface WatchOptions extends EndpointOptions {
  readonly exact?: boolean;
  readonly snapshot?: boolean;
  readonly after?: string;
  readonly keysOnly?: boolean;
  readonly printCursor?: boolean;
  readonly json?: boolean;
}

/** Adds `kv watch`, which prints changes in the sharded store until it is stopped. */
export function addWatchCommand(kv: Command): void {
  withNamespace(kv.command('watch'))
    .description('Print each committed change of the keys with a prefix, in commit order, until Ctrl-C.')
    .argument('<prefix>', 'prefix of the keys, or "" for all keys')
    .option('--exact', 'watch only the key that equals the prefix')
    .option('--snapshot', 'print the present keys first')
    .option('--print-cursor', 'print a cursor to standard error at the start and after each batch')
    .option('--after <cursor>', 'continue after the changes that preceded this cursor')
    .option('--keys-only', 'without the values')
    .option('--json', 'one JSON object for each change, with key and value in base64')
    .action(watch);
}

async function watch(prefix: string, options: WatchOptions): Promise<void> {
  const { exact, snapshot, after, keysOnly = false, printCursor = false, json = false } = options;
  await withClient(options, async ({ kv }) => {
    const batches = kv.watch(exact === true ? { key: prefix } : prefix, { snapshot, after, keysOnly, progress: true });
    await batches.ready;
    if (process.stderr.isTTY) process.stderr.write('Waiting for changes. Ctrl-C ends.\n');
    for await (const { changes, cursor } of batches) {
      const text = changes.map((change) => (json ? jsonOf(change, keysOnly) : textOf(change, keysOnly))).join('');
      // A slow pipe must slow the watch down, and a cursor must not overtake its changes.
      if (text !== '' && !process.stdout.write(text)) await once(process.stdout, 'drain');
      if (printCursor) process.stderr.write(`--after ${cursor}\n`);
    }
  });
}

function textOf({ keyBytes, bytes }: KeyChange, keysOnly: boolean): string {
  const { green, red } = colorsOf(process.stdout);
  const fields = bytes === undefined || keysOnly ? [keyBytes] : [keyBytes, bytes];
  const type = bytes === undefined ? red('delete') : green('put');
  return `${[type, ...fields.map((field) => escapeBytes(Buffer.from(field)))].join('\t')}\n`;
}

function jsonOf({ type, keyBytes, bytes, version, expiresAt }: KeyChange, keysOnly: boolean): string {
  const [key, value] = [keyBytes, keysOnly ? undefined : bytes].map((it) => it && Buffer.from(it).toString('base64'));
  return `${JSON.stringify({ type, key, value, version: String(version), expiresAt })}\n`;
}
