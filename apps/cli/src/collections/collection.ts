import { once } from 'node:events';
import { parseRecord, stringifyRecord } from '@synod/records';
import type { Collection, CollectionInfo } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { Command } from 'commander';
import { table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { countText } from '../units';
import { importRecords } from './import';
import { formatRecordLine } from './record-file';

interface FindOptions extends EndpointOptions {
  readonly limit?: string;
  readonly reverse?: boolean;
  readonly after?: string;
  readonly count?: boolean;
}

export function collectionCommand(): Command {
  const collection = new Command('collection').description('Query, export, import and check collections.');
  const subcommand = (name: string, description: string): Command =>
    withEndpoints(collection.command(name)).description(description);
  subcommand('list', 'Show the collections with their keys and indexes.').option('--json', 'print JSON').action(list);
  subcommand('find', 'Print a page of records as JSON lines.')
    .argument('<name>')
    .argument('[index]', 'index to read', 'key')
    .argument('[condition]', 'JSON such as {"project":"web","number":{"gte":7}}', '{}')
    .option('--limit <count>', 'number of records (default: 100)')
    .option('--reverse', 'begin with the last record')
    .option('--after <cursor>', 'continue after an earlier page')
    .option('--count', 'print only the number of records')
    .action(find);
  subcommand('export', 'Print all records as JSON lines, with their deadlines, from one snapshot.')
    .argument('<name>')
    .action(exportRecords);
  subcommand('import', 'Write the records of an export. Checks the whole file first.')
    .argument('<name>')
    .argument('[file]', 'JSON lines, or - for standard input', '-')
    .option('--key-fields <fields>', 'create the collection with these key fields, separated by commas')
    .option('--keep-existing', 'do not overwrite records that exist')
    .action(importRecords);
  subcommand('check', 'Compare the indexes with the records, and fail if they differ.')
    .argument('<name>')
    .action(check);
  return collection;
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const collections = await withClient(options, (synod) => synod.collections());
  if (options.json === true) return print(`${JSON.stringify(collections)}\n`);
  const rowsOf = ({ name, key, indexes }: CollectionInfo): string[][] =>
    [{ name: 'key', fields: key, unique: true, state: 'ready' }, ...indexes].map((index) => [
      name,
      index.name,
      index.fields.join(', '),
      index.unique ? 'yes' : 'no',
      index.state,
    ]);
  await print(table([['COLLECTION', 'INDEX', 'FIELDS', 'UNIQUE', 'STATE'], ...collections.flatMap(rowsOf)]));
}

async function find(name: string, index: string, condition: string, options: FindOptions): Promise<void> {
  const { reverse, after, count = false } = options;
  if (index.startsWith('{')) throw new UsageError('name an index, or key, before the condition');
  if (!/^[1-9]\d*$/.test(options.limit ?? '1')) throw new UsageError('--limit takes a positive integer');
  if (count && after !== undefined) throw new UsageError('--count counts from the first record, and takes no --after');
  const limit = options.limit === undefined ? undefined : Number(options.limit);
  const where = parseRecord(condition, 'the condition');
  await withCollection(name, options, async (collection) => {
    const query = collection.find(index, where);
    if (count) return print(`${await query.count({ limit })}\n`);
    const { records, cursor } = await query.page({ limit, reverse, after });
    for (const record of records) await print(`${stringifyRecord(record)}\n`);
    if (cursor !== undefined) process.stderr.write(`more records follow: --after ${cursor}\n`);
  });
}

function exportRecords(name: string, options: EndpointOptions): Promise<void> {
  return withCollection(name, options, async (collection) => {
    for await (const entry of collection.find('key').entries()) await print(formatRecordLine(entry));
  });
}

function check(name: string, options: EndpointOptions): Promise<void> {
  return withCollection(name, options, async (collection) => {
    const { records, entries, problems } = await collection.check();
    for (const problem of problems) await print(`${problem}\n`);
    if (problems.length > 0)
      throw new Error('the indexes differ from the records; drop these indexes, and declare them again');
    await print(`${countText(records, 'record')} and ${countText(entries, 'index row')} agree\n`);
  });
}

function withCollection(
  name: string,
  options: EndpointOptions,
  work: (collection: Collection) => Promise<void>,
): Promise<void> {
  return withClient(options, async (synod) => work(await synod.collection(name)));
}

async function print(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}
