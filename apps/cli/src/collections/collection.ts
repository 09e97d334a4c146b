import { type DeclaredIndex, fieldTextsOf } from '@synod/records';
import type { Collection, CollectionInfo } from '@synod/sdk';
import { Command, Option } from 'commander';
import { table } from '../format';
import { withExistingOptions } from '../imports/existing';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { print, SYNOD } from '../terminal';
import { countText } from '../units';
import { dropCollection, dropIndex } from './drop';
import { formatHeading, formatRecordLine } from './export-lines';
import { defineFind } from './find';
import { importRecords } from './import/import';
import { parseNames, withFileOptions } from './import/options';

interface ExportOptions extends EndpointOptions {
  readonly declaration?: boolean;
  readonly recordsOnly?: boolean;
}

export function collectionCommand(): Command {
  const collection = new Command('collection').description('Query, export, import, check and drop collections.');
  const subcommand = (name: string, description: string): Command =>
    withNamespace(collection.command(name)).description(description);
  subcommand('list', 'Show the collections with their keys and indexes.').option('--json', 'print JSON').action(list);
  defineFind(subcommand('find', 'Print a page of records as JSON lines, or their count, totals or plan.'));
  subcommand('export', 'Print the name and all records as JSON lines, with their deadlines, from one snapshot.')
    .argument('<name>')
    .option('--declaration', 'begin with the key and the indexes, which an import then declares')
    .addOption(new Option('--records-only', 'leave out the first line, for other programs').conflicts('declaration'))
    .action(exportRecords);
  const importing = subcommand(
    'import',
    'Write the records of a file. Checks the whole file first, and refuses to change a record that exists.',
  )
    .argument('<name>')
    .argument('[file]', "an export, JSON, mongoexport's JSON, CSV or Parquet; - for standard input", '-')
    .option('--key-fields <fields>', 'create the collection with these key fields, separated by commas', parseNames)
    .option('--from <name>', 'accept the export of this other collection')
    .option('--dry-run', 'check the file and report its conversions, but write nothing');
  withFileOptions(withExistingOptions(importing, 'record')).action(importRecords);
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
      fieldsText(index),
      index.unique ? 'yes' : 'no',
      restoring ? 'restoring' : index.state,
    ]);
  await print(table([['COLLECTION', 'INDEX', 'FIELDS', 'UNIQUE', 'STATE'], ...collections.flatMap(rowsOf)]));
}

function exportRecords(name: string, options: ExportOptions): Promise<void> {
  return withCollection(name, options, async (collection) => {
    if (options.declaration === true) {
      const { key, indexes } = await collection.describe();
      // Until a unique index is ready, the records may have duplicates, which would stop the import.
      const unready = indexes.find(({ state }) => state !== 'ready');
      if (unready !== undefined)
        throw new Error(
          `the index ${unready.name} is still being built; wait until "${SYNOD} collection list" shows it as ready, or leave out --declaration`,
        );
      await print(formatHeading({ name, declaration: { key, indexes } }));
    } else if (options.recordsOnly !== true) await print(formatHeading({ name }));
    for await (const entry of collection.find({}, { index: 'key' }).entries()) await print(formatRecordLine(entry));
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

function fieldsText(index: DeclaredIndex): string {
  return fieldTextsOf(index).join(', ') + (index.where === undefined ? '' : ` where ${index.where}`);
}
