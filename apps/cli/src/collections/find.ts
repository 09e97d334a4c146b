import { type Fields, indexSearchOf, parseRecord, parseSort, stringifyRecord } from '@synod/records';
import type { Client, Query, RecordCondition, RecordPage } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { type Command, Option } from 'commander';
import { print } from '../terminal';
import { defineTotals, parseTotals, type TotalsFlags, totalsText } from './find-totals';
import { FIND_HELP } from './help';
import { parseNames } from './import/options';
import { planText } from './plan-text';
import { checkQuoted, exactly, parseWritten, type QueryFlags, withQueryClient } from './written-query';

interface FindOptions extends QueryFlags, TotalsFlags {
  readonly select?: string[];
  readonly reverse?: boolean;
  readonly skip?: string;
  readonly after?: string;
  readonly before?: string;
  readonly count?: boolean;
  readonly live?: boolean;
  readonly explain?: boolean;
}

/** Gives `collection find` its arguments and its action. */
export function defineFind(command: Command): void {
  const ofPages = ['sort', 'select', 'include', 'skip', 'after', 'before'];
  command
    .argument('<name>')
    .argument('[condition]', 'JSON such as {"hours":{"$gte":7}}, or the name of an index (default: all records)')
    .argument('[values]', "after the name of an index: JSON with the values of the index's leading fields")
    .option('--sort <fields>', 'order, such as status,createdAt:desc; of totals, such as sum.hours:desc')
    .option('--select <fields>', 'print only these fields, separated by commas', parseNames)
    .option('--include <json>', 'add the results of relations, by the names of their fields')
    .option('--scan', 'examine or sort any number of records')
    .option('--raw', "accept fields and types that the collection's shape excludes")
    .option('--index <name>', "read this index, or key, in place of the planner's choice")
    .option('--limit <count>', 'number of records (default: 100), or of groups (default: all)')
    .option('--skip <count>', 'pass this many records before the page')
    .option('--reverse', 'begin with the last record')
    .option('--after <cursor>', 'continue after an earlier page')
    .addOption(new Option('--before <cursor>', 'go back from a later page').conflicts('after'))
    .addOption(
      new Option('--count', 'print only the number of records, up to --limit if it is given').conflicts(ofPages),
    );
  defineTotals(command)
    .addOption(
      new Option('--live', 'print the page as one JSON line, or the count, at each change until Ctrl-C').conflicts(
        'explain',
      ),
    )
    .option('--explain', 'print the plan: indexes, ranges, filters, relations and advice')
    .option('--json', 'print one JSON value: the page with its cursors, the totals, or the plan')
    .addHelpText('after', FIND_HELP)
    .action(find);
}

async function find(
  name: string,
  first: string | undefined,
  values: string | undefined,
  options: FindOptions,
): Promise<void> {
  if (!/^[1-9]\d*$/.test(options.limit ?? '1')) throw new UsageError('--limit takes a positive integer');
  if (!/^\d+$/.test(options.skip ?? '0')) throw new UsageError('--skip takes an integer from 0');
  const report = parseTotals(options);
  const open = parseArguments(name, first, values, report === undefined ? options : { ...options, sort: undefined });
  await withQueryClient(options, async (synod) => printResult(await open(synod), report, options));
}

/** Reads either form of the arguments, before the command connects. */
function parseArguments(
  name: string,
  first: string | undefined,
  values: string | undefined,
  options: FindOptions,
): (synod: Client) => Promise<Query<Fields>> {
  checkQuoted(first ?? '', 'the condition');
  if (first !== undefined && !/^\s*[{['"]/.test(first)) {
    const flag = (['sort', 'select', 'include', 'scan', 'index'] as const).find((each) => options[each] !== undefined);
    if (flag !== undefined)
      throw new UsageError(`--${flag} needs a JSON condition after the collection's name; name an index with --index`);
    const where = exactly(values ?? '{}', 'the condition', (text) => parseRecord(text, 'the condition'));
    return async (synod) => {
      const collection = await synod.collection(name, undefined, { raw: options.raw });
      const search = indexSearchOf(await collection.describe(), first, where);
      return collection.find(search.condition as RecordCondition<Fields>, search.options);
    };
  }
  if (values !== undefined)
    throw new UsageError('pass one condition, in single quotes; name an index with --index, and fields with --select');
  const sort = options.sort === undefined ? undefined : parseSort(options.sort);
  const { select } = options;
  return parseWritten(name, first ?? '{}', options, { sort, ...(select && { select }) });
}

async function printResult(query: Query<Fields>, report: Fields | undefined, options: FindOptions): Promise<void> {
  const { reverse, after, before } = options;
  const limit = options.limit === undefined ? undefined : Number(options.limit);
  const paging = { limit, skip: Number(options.skip ?? 0), reverse, after, before };
  if (options.explain === true) return print(planText(await query.explain(), options.json === true ? 'json' : 'table'));
  if (report !== undefined) return print(await totalsText(query, report, options));
  if (options.live === true)
    return options.count === true
      ? printEach(query.liveCount({ limit }), String)
      : printEach(query.live(paging), pageText);
  if (options.count === true) return print(`${await query.count({ limit })}\n`);
  const page = await query.page(paging);
  if (options.json === true) return print(`${pageText(page)}\n`);
  for (const record of page.records) await print(`${stringifyRecord(record)}\n`);
  if (page.previous !== undefined) process.stderr.write(`earlier records: --before ${page.previous}\n`);
  // A skip counts from the cursor, so a command that kept it would leave out records.
  const advice = paging.skip > 0 ? ', without --skip' : '';
  if (page.cursor !== undefined) process.stderr.write(`more records follow${advice}: --after ${page.cursor}\n`);
}

async function printEach<T>(values: AsyncIterable<T>, textOf: (value: T) => string): Promise<void> {
  for await (const value of values) await print(`${textOf(value)}\n`);
}

function pageText({ records, cursor, previous }: RecordPage<Fields>): string {
  return stringifyRecord({ records, cursor, previous });
}
