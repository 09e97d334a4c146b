import { Command, Option } from 'commander';
import { showingCheck } from '../imports/build-progress';
import { withExistingOptions } from '../imports/existing';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { print, SYNOD, withProgress } from '../terminal';
import { countText } from '../units';
import { defineDelete, defineUpdate } from './change';
import { dropCollection, dropPart } from './drop';
import { exportRecords } from './export';
import { defineFind } from './find';
import { CHECK_HELP, COLLECTION_HELP, DROP_HELP, EXPORT_HELP, IMPORT_HELP } from './help';
import type { importRecords } from './import/import';
import { parseNames, withFileOptions } from './import/options';
import { listText } from './list-text';

export function collectionCommand(): Command {
  const collection = new Command('collection')
    .description('Query, change, export, import, check and drop collections.')
    .addHelpText('after', COLLECTION_HELP);
  const subcommand = (name: string, description: string): Command =>
    withNamespace(collection.command(name)).description(description);
  subcommand('list', 'Show the collections with their keys, indexes, versions, shapes and rules.')
    .option('--json', 'print JSON, with the whole shape')
    .action(list);
  defineFind(subcommand('find', 'Print a page of records as JSON lines, or their count, totals or plan.'));
  defineUpdate(subcommand('update', 'Replace fields in the records that match, in batches. Asks first.'));
  defineDelete(subcommand('delete', 'Delete the records that match, in batches. Asks first.'));
  subcommand('export', 'Print the name and all records as JSON lines, with their expiries, from one snapshot.')
    .argument('<name>')
    .option('--declaration', 'begin with the key, the indexes and the rules, which an import then declares')
    .addOption(new Option('--records-only', 'leave out the first line, for other programs').conflicts('declaration'))
    .addHelpText('after', EXPORT_HELP)
    .action(exportRecords);
  const importing = subcommand(
    'import',
    'Write the records of a file. Checks the whole file first, and refuses to change a record that exists.',
  )
    .argument('<name>')
    .argument('[file]', "an export, JSON, mongoexport's JSON, CSV or Parquet; - for standard input", '-')
    .option('--key-fields <fields>', 'create the collection with these key fields, separated by commas', parseNames)
    .option('--from <name>', 'accept the export of this other collection')
    .option('--raw', "skip the collection's shape, and write although the application derives fields")
    .option('--without-references', 'do not declare the references in the first line of an export')
    .option('--dry-run', 'check the file and report its conversions, but write nothing');
  withFileOptions(withExistingOptions(importing, 'record')).addHelpText('after', IMPORT_HELP).action(importFile);
  subcommand('check', 'Compare the records with the indexes, checks and references, and fail if they differ.')
    .argument('<name>')
    .option('--repair', 'write the carried values of an index with stores again where they are wrong')
    .addHelpText('after', CHECK_HELP)
    .action(check);
  subcommand('drop', 'Remove a collection with all its records. Asks first.')
    .argument('<name>')
    .option('--yes', 'do not ask')
    .addHelpText('after', DROP_HELP)
    .action(dropCollection);
  for (const kind of ['index', 'check', 'reference'] as const)
    subcommand(`drop-${kind}`, `Remove one ${kind}, and keep the records. Asks first.`)
      .argument('<name>')
      .argument(`<${kind}>`)
      .option('--yes', 'do not ask')
      .action(dropPart.bind(undefined, kind));
  return collection;
}

/** Loads the readers of files only for an import. */
async function importFile(...args: Parameters<typeof importRecords>): Promise<void> {
  await (await import('./import/import.js')).importRecords(...args);
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const collections = await withClient(options, (synod) => synod.collections());
  await print(options.json === true ? `${JSON.stringify(collections)}\n` : listText(collections));
}

function check(name: string, options: EndpointOptions & { readonly repair?: boolean }): Promise<void> {
  return withClient(options, async (synod) => {
    const collection = await synod.collection(name);
    const {
      records,
      entries,
      problems,
      repaired = 0,
    } = await withProgress('starting', (update) =>
      collection.check({ onProgress: showingCheck(update), repair: options.repair }),
    );
    if (repaired > 0) await print(`made ${countText(repaired, 'correction')} to carried values\n`);
    for (const problem of problems) await print(`${problem}\n`);
    if (problems.length > 0)
      throw new Error(
        `the indexes or rules differ from the records; correct a record that breaks a rule, pass --repair for wrong carried values, and drop a wrong index with "${SYNOD} collection drop-index" and declare it with a higher version`,
      );
    await print(`${countText(records, 'record')} and ${countText(entries, 'index row')} agree\n`);
  });
}
