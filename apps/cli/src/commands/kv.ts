import { buffer } from 'node:stream/consumers';
import { fitsNumber, isDecimal } from '@synod/records';
import { UsageError } from '@synod/service-kit';
import { Command, InvalidArgumentError } from 'commander';
import type { Entries, Key, KeyValue } from '@synod/sdk';
import { SynodError } from '@synod/runtime';
import { ConditionError } from '../failure';
import { escapeBytes } from '../format';
import { addRangeCommands } from '../keys/range-commands';
import { withClient, withNamespace, type EndpointOptions } from '../session';
import { withTrace } from '../story-text';
import { SYNOD } from '../terminal';
import { parseDuration } from '../units';
import { addWatchCommand } from './kv-watch';

interface WriteOptions extends EndpointOptions {
  /** Time to live, in milliseconds. */
  readonly ttl?: number;
}

interface ScanOptions extends EndpointOptions {
  readonly limit?: number;
  readonly json?: boolean;
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  readonly after?: string;
  readonly printCursor?: boolean;
}

const VALUE_HELP = 'the value, or - to read it from standard input';
const HELP = `
Examples:
  synod kv put login/7 ada --ttl 1h
  synod kv get login/7
  synod kv scan login/ --limit 20
  synod kv watch seat/ --snapshot --print-cursor
  synod kv export notes/ > notes.jsonl
  synod kv del-range notes/ --yes
  synod kv import notes.jsonl`;

export function kvCommand(): Command {
  const kv = new Command('kv').description('Read and write the keys of the store.').addHelpText('after', HELP);
  const onKey = (name: string, description: string): Command =>
    withNamespace(kv.command(name)).description(description).argument('<key>', '1 to 1,024 bytes', keyOf);
  const writing = (name: string, description: string): Command =>
    onKey(name, description).option(
      '--ttl <duration>',
      'delete the key after this time, such as 30s or 7d',
      parseDuration,
    );
  writing('put', 'Write a key.').argument('<value>', VALUE_HELP).action(put);
  onKey('get', 'Print the value of a key. The exit code is 1 if the key does not exist.')
    .option('--max-age-ms <ms>', 'accept a value that is up to this old, from any replica', atLeast(0))
    .action(get);
  onKey('del', 'Delete a key. Succeeds if the key does not exist.').action(remove);
  writing('insert', 'Write a new key. The exit code is 3 if the key exists.')
    .argument('<value>', VALUE_HELP)
    .action(insert);
  writing('cas', 'Compare and set. The exit code is 3 unless the key has the expected value.')
    .argument('<expected>', 'the value that the key must have')
    .argument('<value>', VALUE_HELP)
    .action(compareAndSet);
  writing('incr', 'Add to a counter and print the sum. A missing key counts as 0.')
    .argument('[amount]', 'a whole number; may be negative', integerOf, 1)
    .action(increment);
  writing('append', 'Add to the end of a value and print the new length in bytes.')
    .argument('<value>', VALUE_HELP)
    .action(append);
  onKey(
    'info',
    'Print the version, the size and the expiry time of a key as JSON. The exit code is 1 if the key does not exist.',
  ).action(info);
  onKey('renew', 'Give a key a new time to live. The exit code is 1 if the key does not exist.')
    .argument('<duration>', 'such as 30s or 7d, or "forever"', (text) =>
      text === 'forever' ? Infinity : parseDuration(text),
    )
    .action(renew);
  withNamespace(kv.command('scan'))
    .description('Print all keys with a prefix and their values, in byte order, from one snapshot.')
    .argument('<prefix>')
    .option('--limit <count>', 'maximum number of keys', atLeast(1))
    .option('--print-cursor', 'if more keys follow, print a cursor to standard error; the default on a terminal')
    .option('--after <cursor>', 'continue after the page that printed this cursor')
    .option('--reverse', 'from the last key to the first')
    .option('--keys-only', 'without the values')
    .option('--json', 'one JSON object for each key, with key and value in base64')
    .action(scan);
  addWatchCommand(kv);
  addRangeCommands(kv);
  // A watch has no end after which its story could follow.
  for (const command of kv.commands) if (command.name() !== 'watch') withTrace(command);
  return kv;
}

async function put(key: string, value: string, options: WriteOptions): Promise<void> {
  const bytes = await valueOf(value);
  await withClient(options, ({ kv }) => kv.put(key, bytes, lifeOf(options)));
}

async function get(key: string, options: EndpointOptions & { readonly maxAgeMs?: number }): Promise<void> {
  const value = await withClient(options, ({ kv }) => kv.getBytes(key, { maxAgeMs: options.maxAgeMs ?? 0 }));
  if (value === undefined) throw missing(key);
  process.stdout.write(value);
  // Without a newline, the prompt of the shell would follow the value. Programs get the exact bytes.
  if (process.stdout.isTTY) process.stdout.write('\n');
}

async function info(key: string, options: EndpointOptions): Promise<void> {
  const entry = await withClient(options, ({ kv }) => kv.getEntry(key));
  if (entry === undefined) throw missing(key);
  const { version, bytes, expiresAt = null } = entry;
  process.stdout.write(`${JSON.stringify({ version: String(version), valueBytes: bytes.length, expiresAt })}\n`);
}

async function renew(key: string, ttlMs: number, options: EndpointOptions): Promise<void> {
  if (!(await withClient(options, ({ kv }) => kv.renew(key, ttlMs)))) throw missing(key);
}

function missing(key: string): SynodError {
  return new SynodError('not-found', `there is no key ${keyText(key)}`);
}

function keyText(key: string): string {
  return escapeBytes(Buffer.from(key));
}

function remove(key: string, options: EndpointOptions): Promise<void> {
  return withClient(options, ({ kv }) => kv.delete(key));
}

async function insert(key: string, value: string, options: WriteOptions): Promise<void> {
  const bytes = await valueOf(value);
  if (await withClient(options, ({ kv }) => kv.insert(key, bytes, lifeOf(options)))) return;
  throw new ConditionError(`the key ${keyText(key)} already exists; "${SYNOD} kv put" overwrites it`);
}

async function compareAndSet(key: string, expected: string, value: string, options: WriteOptions): Promise<void> {
  const bytes = await valueOf(value);
  if (await withClient(options, ({ kv }) => kv.compareAndSet(key, expected, bytes, lifeOf(options)))) return;
  throw new ConditionError(
    `the key ${keyText(key)} does not have the expected value; "${SYNOD} kv get" shows its value`,
  );
}

async function increment(key: string, amount: number, options: WriteOptions): Promise<void> {
  process.stdout.write(`${await withClient(options, ({ kv }) => kv.increment(key, amount, lifeOf(options)))}\n`);
}

async function append(key: string, value: string, options: WriteOptions): Promise<void> {
  const bytes = await valueOf(value);
  process.stdout.write(`${await withClient(options, ({ kv }) => kv.append(key, bytes, lifeOf(options)))}\n`);
}

async function scan(prefix: string, options: ScanOptions): Promise<void> {
  const { limit, reverse, keysOnly, after, printCursor = process.stderr.isTTY } = options;
  await withClient(options, async (client) => {
    const entries: Entries<Key & Partial<KeyValue>> = client.kv.entries(prefix, { limit, reverse, keysOnly, after });
    for await (const { keyBytes, bytes } of entries) {
      const fields = (bytes === undefined ? [keyBytes] : [keyBytes, bytes]).map((field) => Buffer.from(field));
      const [key, value] = fields.map((field) =>
        options.json === true ? field.toString('base64') : escapeBytes(field),
      );
      const line =
        options.json === true ? JSON.stringify({ key, value }) : value === undefined ? key : `${key}\t${value}`;
      process.stdout.write(`${line}\n`);
    }
    if (printCursor && entries.cursor !== undefined)
      process.stderr.write(`More keys follow: --after ${entries.cursor}\n`);
  });
}

function lifeOf({ ttl }: WriteOptions): { readonly ttlMs?: number } {
  return ttl === undefined ? {} : { ttlMs: ttl };
}

function keyOf(text: string): string {
  if (text === '') throw new UsageError('the key is empty; a key has 1 to 1,024 bytes');
  return text;
}

async function valueOf(argument: string): Promise<Buffer> {
  return argument === '-' ? buffer(process.stdin) : Buffer.from(argument);
}

function integerOf(text: string): number {
  if (isInteger(text)) return Number(text);
  throw new InvalidArgumentError(`expected a whole number within ±${Number.MAX_SAFE_INTEGER}`);
}

function atLeast(least: number): (text: string) => number {
  return (text) => {
    if (isInteger(text) && Number(text) >= least) return Number(text);
    throw new InvalidArgumentError(`expected a whole number, at least ${least}`);
  };
}

function isInteger(text: string): boolean {
  const isRounded = isDecimal(text.trim()) && !fitsNumber(text.trim());
  return text.trim() !== '' && Number.isSafeInteger(Number(text)) && !isRounded;
}
