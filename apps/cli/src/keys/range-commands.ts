import { createReadStream } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Namespace, type ScanRange } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { type Command, Option } from 'commander';
import { confirm } from '../confirmation';
import {
  type ExistingOptions,
  type Imported,
  lineCount,
  nothingImported,
  summaryOf,
  withExistingOptions,
} from '../imports/existing';
import { withRangeProgress } from '../imports/range-progress';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { print, progressBar, withProgress } from '../terminal';
import { countText } from '../units';
import { checkKeys, importKeys } from './import';
import { readKeyFile } from './key-file';
import { type Encoding, ENCODINGS, formatKeyLine, type KeyLine } from './key-line';
import { checkedLine, withQueueRows } from './reserved-lines';

interface ImportOptions extends EndpointOptions, ExistingOptions {
  readonly prefix?: string;
  readonly encoding?: Encoding;
  readonly withQueues?: boolean;
}

interface DeleteOptions extends EndpointOptions {
  readonly all?: boolean;
  readonly yes?: boolean;
}

const CHUNK_BYTES = 1 << 16;
/** Number of keys at which the count before a deletion stops. */
const COUNTED_MAX = 10_000;
const IMPORT_HELP = `
The file is UTF-8 or UTF-16, with one key on each line. Bytes that are not UTF-8 need base64:
  {"key":"notes/1","value":"buy milk","expiresAt":"2030-01-31T12:00:00.000Z"}
  {"key":"bm90ZXMvMg==","value":"/wA=","encoding":"base64"}
With --encoding base64, the command also reads the output of "kv scan --json".

The import writes in batches, which are not atomic together. It keeps each expiry time, and skips expired keys.
It refuses to give a key another value or expiry time, also if two lines of the file differ. An equal key passes,
so you can repeat an interrupted import. With --keep-existing the earlier value stays; with --replace the later wins.`;

/** Adds the commands of `synod kv` that work on all keys with a prefix. */
export function addRangeCommands(kv: Command): void {
  withNamespace(kv.command('del-range'))
    .description('Delete all keys with a prefix, page by page, and print their number. Asks first.')
    .argument('<prefix>')
    .option('--all', 'allow the empty prefix, which deletes all keys of the store')
    .option('--yes', 'do not ask')
    .action(deleteRange);
  withNamespace(kv.command('export'))
    .description('Print all keys with a prefix as JSON lines, with values and expiry times, from one snapshot.')
    .argument('<prefix>', '"" for all keys')
    .action(exportKeys);
  withExistingOptions(withNamespace(kv.command('import')), 'key')
    .description('Write the keys of an export. Checks the whole file first, and refuses to change a key that exists.')
    .argument('[file]', 'JSON lines such as {"key":"a","value":"1"}, or - for standard input', '-')
    .option('--prefix <prefix>', 'import only the keys with this prefix')
    .option('--with-queues', 'also write the rows of queues and schedules, which an export of 0.5.0 can hold')
    .addOption(new Option('--encoding <encoding>', 'of the lines that name none (default: utf8)').choices(ENCODINGS))
    .addHelpText('after', IMPORT_HELP)
    .action(importFile);
}

async function deleteRange(prefix: string, options: DeleteOptions): Promise<void> {
  const { all } = options;
  if (prefix === '' && all !== true)
    throw new UsageError('the prefix is empty; add --all to delete all keys of the store');
  const count = await withClient(options, async (synod) => {
    const { kv } = synod;
    if (options.yes !== true) {
      const { length } = await kv.entries(prefix, { keysOnly: true, limit: COUNTED_MAX }).toArray();
      if (length === 0) return 0;
      const amount = `${countText(length, 'key')}${length === COUNTED_MAX ? ' or more' : ''}`;
      const keys = `${amount} with the prefix ${JSON.stringify(prefix)}`;
      await confirm(`Delete ${keys}?`, `kept ${keys}`);
    }
    const work = { range: storedRange(synod, prefix), unit: 'key', verb: 'deleted' } as const;
    return withRangeProgress(synod.store, work, (report) =>
      kv.deleteRange(prefix, { all, onProgress: ({ deleted }) => void report(deleted) }),
    );
  });
  process.stdout.write(`${count}\n`);
}

function exportKeys(prefix: string, options: EndpointOptions): Promise<void> {
  return withClient(options, (synod) => {
    const work = { range: storedRange(synod, prefix), unit: 'key', verb: 'exported' } as const;
    return withRangeProgress(synod.store, work, async (report) => {
      let text = '';
      let count = 0;
      for await (const { keyBytes, bytes, expiresAt } of synod.kv.entries(prefix, { metadata: true })) {
        text += formatKeyLine({ key: Buffer.from(keyBytes), value: Buffer.from(bytes), expiresAt });
        count++;
        if (text.length < CHUNK_BYTES) continue;
        await print(text);
        text = '';
        await report(count);
      }
      await print(text);
    });
  });
}

function storedRange({ namespace }: Client, prefix: string): ScanRange {
  return namespace.keys.range(rangeOf({ prefix: Buffer.from(prefix) }));
}

async function importFile(file: string, options: ImportOptions): Promise<void> {
  if (options.prefix === '') throw new UsageError('--prefix is empty; leave it out to import all keys of the file');
  const prefix = Buffer.from(options.prefix ?? '');
  const { keys } = Namespace.of(options.namespace);
  const handle = await openForTwoReads(file);
  async function* lines(onShare?: (share: number) => void): AsyncGenerator<KeyLine> {
    for await (const line of readKeyFile(chunksOf(handle, onShare), options.encoding))
      if (line.key.subarray(0, prefix.length).equals(prefix)) yield checkedLine(keys, line, options);
  }
  try {
    await withClient(options, async (client) => {
      const target = options.withQueues === true ? withQueueRows(client) : client;
      const total = await withProgress('checking', (update) =>
        checkKeys(
          target,
          lines((share) => update(share, 'checking')),
          options,
        ),
      );
      const bar = progressBar(process.stderr, 'importing');
      let counts = nothingImported();
      const onProgress = (now: Imported): void => {
        counts = now;
        bar.update(lineCount(now) / total, summaryOf(now, 'key'));
      };
      try {
        await importKeys(target, lines(), { ...options, onProgress });
      } catch (error) {
        if (!(error instanceof SynodError) || counts.written === 0) throw error;
        throw new SynodError(
          'outcome-unknown',
          `${error.message}; ${summaryOf(counts, 'key')} before that, and it is safe to import again`,
        );
      } finally {
        bar.stop();
      }
      process.stdout.write(`${summaryOf(counts, 'key')}\n`);
    });
  } finally {
    await handle.close();
  }
}

/** Opens a file. Copies standard input or a pipe into a temporary file, which has no name and so disappears with the process. */
export async function openForTwoReads(file: string): Promise<FileHandle> {
  if (file === '-' && process.stdin.isTTY) throw new UsageError('name a file, or pipe the lines into this command');
  try {
    if (file !== '-' && (await stat(file)).isFile()) return await open(file);
    const folder = await mkdtemp(join(tmpdir(), 'synod-import-'));
    const copy = await open(join(folder, 'lines'), 'a+', PRIVATE_FILE.mode).finally(() =>
      rm(folder, { recursive: true }),
    );
    for await (const chunk of file === '-' ? process.stdin : createReadStream(file))
      await copy.appendFile(chunk as Buffer);
    return copy;
  } catch (error) {
    throw new SynodError(
      'not-found',
      `${file === '-' ? 'the input' : file} cannot be read: ${(error as Error).message}`,
    );
  }
}

async function* chunksOf(handle: FileHandle, onShare?: (share: number) => void): AsyncGenerator<Buffer> {
  const { size } = await handle.stat();
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await handle.read({ buffer: Buffer.allocUnsafe(CHUNK_BYTES), position });
    if (bytesRead === 0) return;
    onShare?.(position / size);
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
