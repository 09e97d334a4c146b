import { once } from 'node:events';
import { parseRecord, stringifyRecord } from '@synod/records';
import type { Collection, CollectionInfo } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { Command } from 'commander';
import { lossIn } from '../exact-values';
import { table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD, warn } from '../terminal';
import { countText } from '../units';
import { dropCollection, dropIndex } from './drop';
import { formatDeclaration, formatRecordLine } from './export-lines';
import { importRecords } from './import/import';
import { parseNames, withFileOptions } from './import/options';

interface FindOptions extends EndpointOptions {
  readonly limit?: string;
  readonly reverse?: boolean;
  readonly after?: string;
  readonly count?: boolean;
}

export function collectionCommand(): Command {
  const collection = new Command('collection').description('Query, export, import, check and drop collections.');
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
    .option('--declaration', 'begin with the key and the indexes, which an import then declares')
    .action(exportRecords);
  const importing = subcommand('import', 'Write the records of a file. Checks the whole file first.')
    .argument('<name>')
    .argument('[file]', "an export, JSON, mongoexport's JSON, CSV or Parquet; - for standard input", '-')
    .option('--key-fields <fields>', 'create the collection with these key fields, separated by commas', parseNames)
    .option('--keep-existing', 'do not overwrite records that exist')
    .option('--dry-run', 'check the file and report its conversions, but write nothing');
  withFileOptions(importing).action(importRecords);
  subcommand('check', 'Compare the indexes with the records, and fail if they differ.')
    .argument('<name>')
    .action(check);
  subcommand('drop', 'Remove a collection with all its records. Asks first.')
    .argument('<name>')
    .option('--yes', 'do not ask')
    .action(dropCollection);
  subcommand('drop-index', 'Remove one index, and keep the records. Asks first.')
    .argument('<name>')
    .argument('<index>')
    .option('--yes', 'do not ask')
    .action(dropIndex);
  return collection;
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const collections = await withClient(options, (synod) => synod.collections());
  if (options.json === true) return print(`${JSON.stringify(collections)}\n`);
  const rowsOf = ({ name, key, indexes, restoring }: CollectionInfo): string[][] =>
    [{ name: 'key', fields: key, unique: true, state: 'ready' }, ...indexes].map((index) => [
      name,
      index.name,
      index.fields.join(', '),
      index.unique ? 'yes' : 'no',
      restoring ? 'restoring' : index.state,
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
  const loss = lossIn(condition);
  if (loss !== undefined) throw new UsageError(`in the condition, ${loss}`);
  if (count && reverse === true) warn('--reverse has no effect on --count');
  await withCollection(name, options, async (collection) => {
    const query = collection.find(index, where);
    if (count) return print(`${await query.count({ limit })}\n`);
    const { records, cursor } = await query.page({ limit, reverse, after });
    for (const record of records) await print(`${stringifyRecord(record)}\n`);
    if (cursor !== undefined) process.stderr.write(`more records follow: --after ${cursor}\n`);
  });
}

function exportRecords(name: string, options: EndpointOptions & { readonly declaration?: boolean }): Promise<void> {
  return withCollection(name, options, async (collection) => {
    if (options.declaration === true) {
      const { key, indexes } = await collection.describe();
      // Until a unique index is ready, the records may have duplicates, which would stop the import.
      for (const index of indexes)
        if (index.state !== 'ready') warn(`the index ${index.name} is still being built, and is left out`);
      await print(formatDeclaration({ key, indexes: indexes.filter(({ state }) => state === 'ready') }));
    }
    for await (const entry of collection.find('key').entries()) await print(formatRecordLine(entry));
  });
}

function check(name: string, options: EndpointOptions): Promise<void> {
  return withCollection(name, options, async (collection) => {
    const { records, entries, problems } = await collection.check();
    for (const problem of problems) await print(`${problem}\n`);
    if (problems.length > 0)
      throw new Error(
        `the indexes differ from the records; drop these indexes with "${SYNOD} collection drop-index", and declare them again`,
      );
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
