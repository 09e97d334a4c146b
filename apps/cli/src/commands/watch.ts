import { Command } from 'commander';
import type { CoordinationEvent } from '@synod/metadata';
import { prefixEnd, SynodError, UNLIMITED } from '@synod/runtime';
import { follow, readFirst } from '@synod/sdk';
import { escapeBytes } from '../format';
import { withClient, withNamespace, type EndpointOptions } from '../session';
import { colorsOf } from '../terminal';

/** Amount of unread output at which the command gives up. A watch cannot pause, and must not drop a change. */
const UNREAD_BYTES_MAX = 64 << 20;
const HELP = `
Examples:
  synod watch config/
  synod watch "" --json

This command follows the coordination store. For the keys of "synod kv", use "synod kv watch".`;

interface WatchOptions extends EndpointOptions {
  readonly json?: boolean;
}

/** Returns the `watch` command, which prints changes in the coordination store until it is stopped. */
export function watchCommand(): Command {
  return withNamespace(new Command('watch'))
    .description('Print each change of the keys with a prefix, until Ctrl-C.')
    .argument('<prefix>', 'prefix of the keys, or "" for all keys')
    .option('--json', 'one JSON object for each change, with key and value in base64')
    .addHelpText('after', HELP)
    .action((prefix: string, options: WatchOptions) => watch(prefix, options));
}

async function watch(prefix: string, { json = false, ...options }: WatchOptions): Promise<void> {
  await withClient(options, async ({ etcd, namespace: { coordination: keys } }) => {
    keys.checkPrefix(Buffer.from(prefix), 'the prefix');
    const range = rangeOf(keys.text + prefix);
    const { clusterId, revision } = await readFirst(etcd, { key: range.key }, UNLIMITED);
    if (process.stderr.isTTY) process.stderr.write(`Waiting for changes after revision ${revision}. Ctrl-C ends.\n`);
    await new Promise<never>((_resolve, reject) => {
      let isBehind = false;
      follow(
        etcd,
        { ...range, startRevision: revision + 1n },
        { clusterId, revision },
        {
          events: (events, changed) => {
            isBehind ||= process.stdout.writableLength > UNREAD_BYTES_MAX;
            if (isBehind)
              return reject(new Error(`the reader is too slow, so the output ends before revision ${changed}`));
            for (const { type, entry } of events) {
              if (keys.hides(entry.key)) continue;
              const event = { type, entry: { ...entry, key: keys.remove(entry.key) } };
              process.stdout.write(json ? jsonOf(event, changed) : textOf(event));
            }
          },
          refused: reject,
          compacted: (until) =>
            reject(new SynodError('failed-precondition', `changes before revision ${until} are lost; start again`)),
        },
      );
    });
  });
}

/** Returns the range of all keys with a prefix. */
function rangeOf(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  // In the etcd API, the range from \0 to \0 contains all keys.
  const all = { key: Buffer.alloc(1), rangeEnd: Buffer.alloc(1) };
  const key = Buffer.from(prefix);
  const rangeEnd = prefixEnd(key);
  return rangeEnd === undefined ? all : { key, rangeEnd };
}

function textOf({ type, entry: { key, value } }: CoordinationEvent): string {
  const { green, red } = colorsOf(process.stdout);
  if (type === 'delete') return `${red('delete')}\t${escapeBytes(key)}\n`;
  return `${green('put')}\t${escapeBytes(key)}\t${escapeBytes(value)}\n`;
}

function jsonOf({ type, entry: { key, value } }: CoordinationEvent, revision: bigint): string {
  const change = { type, key: key.toString('base64'), value: value.toString('base64'), revision: String(revision) };
  return `${JSON.stringify(change)}\n`;
}
