import { type Fields, parseRecord, stringifyRecord } from '@synod/records';
import type { BulkOptions, BulkProgress, DryRun, StoredQuery } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import type { Command } from 'commander';
import { confirm } from '../confirmation';
import { print, withProgress } from '../terminal';
import { countText } from '../units';
import { DELETE_HELP, UPDATE_HELP } from './help';
import { checkQuoted, exactly, parseWritten, type QueryFlags, withQueryClient } from './written-query';

interface ChangeOptions extends QueryFlags {
  readonly all?: boolean;
  readonly id?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** Gives `collection update` its arguments and its action. */
export function defineUpdate(command: Command): void {
  withChangeOptions(command)
    .argument('<fields>', 'JSON with the fields to replace, such as {"status":"closed"}')
    .option('--raw', "skip the collection's shape, and write although the application derives fields")
    .option('--dry-run', 'write nothing, report what would change, and fail if a record would be refused')
    .addHelpText('after', UPDATE_HELP)
    .action(update);
}

/** Gives `collection delete` its arguments and its action. */
export function defineDelete(command: Command): void {
  withChangeOptions(command)
    .option('--raw', "accept fields and types that the collection's shape excludes")
    .addHelpText('after', DELETE_HELP)
    .action(remove);
}

function withChangeOptions(command: Command): Command {
  return command
    .argument('<name>')
    .argument('<condition>', 'JSON as for find')
    .option('--all', 'allow a condition that selects all records')
    .option(
      '--id <name>',
      'store the progress under this name, so that a repeat continues; each change needs a new name',
    )
    .option('--scan', 'examine any number of records')
    .option('--index <name>', "read this index, or key, in place of the planner's choice")
    .option('--yes', 'do not ask');
}

function update(name: string, condition: string, text: string, options: ChangeOptions): Promise<void> {
  checkQuoted(text, 'the change');
  const fields: Fields = exactly(text, 'the change', (json) => parseRecord(json, 'the change'));
  if (Object.keys(fields).length === 0) throw new UsageError('the change names no field to replace');
  return withMatches(name, condition, options, async (query) => {
    if (options.dryRun === true)
      return printDryRun(await showing(options, (bulk) => query.updateMany(fields, { ...bulk, dryRun: true })));
    await ask(query, options, (matches) => `Update ${matches} of the collection ${name}?`);
    const end = await showing(options, (bulk) => query.updateMany(fields, bulk));
    await printEnd(end, `Changed ${end.changed} of ${countText(end.visited, 'record')}.`);
  });
}

function remove(name: string, condition: string, options: ChangeOptions): Promise<void> {
  return withMatches(name, condition, options, async (query) => {
    await ask(query, options, (matches) => `Delete ${matches} of the collection ${name}?`);
    const all = { all: options.all === true };
    const end = await showing(options, (bulk) => query.deleteMany({ ...bulk, ...all }));
    await printEnd(end, `Deleted ${countText(end.changed, 'record')}.`);
  });
}

function withMatches(
  name: string,
  condition: string,
  options: ChangeOptions,
  work: (query: StoredQuery) => Promise<void>,
): Promise<void> {
  const open = parseWritten(name, condition, options);
  return withQueryClient(options, async (synod) => {
    const query = await open(synod);
    if (options.all !== true && query.selectsAll())
      throw new UsageError('the condition selects all records; narrow it, or pass --all');
    await work(query);
  });
}

async function ask(query: StoredQuery, { yes }: ChangeOptions, question: (matches: string) => string): Promise<void> {
  if (yes !== true) await confirm(question(countText(await query.count(), 'record')), 'nothing was changed');
}

/** Runs a bulk change with a progress bar. */
function showing<T>({ id }: ChangeOptions, run: (options: BulkOptions) => Promise<T>): Promise<T> {
  return withProgress('starting', (show) =>
    run({
      ...(id !== undefined && { id }),
      onProgress: ({ visited, total }) => show(total ? visited / total : 0, countText(visited, 'record')),
    }),
  );
}

function printEnd({ alreadyDone }: Pick<BulkProgress, 'alreadyDone'>, text: string): Promise<void> {
  return print(alreadyDone === true ? 'Nothing to do: the work of this --id has ended before.\n' : `${text}\n`);
}

async function printDryRun(run: DryRun): Promise<void> {
  const { visited, changed, refused, samples, refusals } = run;
  for (const { before, after } of samples) await print(`- ${stringifyRecord(before)}\n+ ${stringifyRecord(after)}\n`);
  for (const { key, reason } of refusals) await print(`refused ${stringifyRecord(key)}: ${reason}\n`);
  await printEnd(run, `Would change ${changed} of ${countText(visited, 'record')}.`);
  if (refused > 0) throw new Error(`${countText(refused, 'record')} would be refused; nothing was changed`);
}
