import {
  type Fields,
  indexSearchOf,
  lossIn,
  type OptionWords,
  parseOperators,
  parseRecord,
  parseSort,
  rewordAdvice,
  stringifyRecord,
  withAdviceIn,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Collection, QueryPlan, RecordCondition, RecordQuery } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { type Command, Option } from 'commander';
import { table } from '../format';
import { type EndpointOptions, withClient } from '../session';
import { print, SYNOD } from '../terminal';
import { warn } from '../warning';
import { defineTotals, parseTotals, type TotalsFlags, totalsText } from './find-totals';
import { parseNames } from './import/options';

interface FindOptions extends EndpointOptions, TotalsFlags {
  readonly select?: string[];
  readonly scan?: boolean;
  readonly raw?: boolean;
  readonly index?: string;
  readonly reverse?: boolean;
  readonly after?: string;
  readonly before?: string;
  readonly count?: boolean;
  readonly explain?: boolean;
}

const FLAGS: OptionWords = { scan: 'pass --scan', index: (name) => `pass --index ${name}` };

const HELP = `
Operators:
  $equals $oneOf $gt $gte $lt $lte $between $startsWith $endsWith $contains, with $ignoreCase
  $hasWords, with $prefix and $fields
  $some $not $anyOf $allOf

Options of a field in --sort, after its direction:
  :ignore-case :nulls-first :nulls-last

Periods for --by:
  hourOf(FIELD,ZONE) dayOf(FIELD,ZONE) weekOf(FIELD,ZONE) monthOf(FIELD,ZONE) yearOf(FIELD,ZONE)

Examples:
  ${SYNOD} collection find issues '{"status":{"$oneOf":["new","open"]}}' --sort createdAt:desc
  ${SYNOD} collection find issues '{"owner":{"$not":null}}' --by owner --sum hours
  ${SYNOD} collection find issues --by 'weekOf(createdAt,Asia/Shanghai)' --sort count:desc --limit 3
  ${SYNOD} collection find issues --by 'yearOf(createdAt)' --distinct owner
  ${SYNOD} collection find issues key '{"project":"web","number":{"gte":7}}'`;

/** Gives `collection find` its arguments and its action. */
export function defineFind(command: Command): void {
  const ofPages = ['sort', 'select', 'after', 'before'];
  command
    .argument('<name>')
    .argument('[condition]', 'JSON such as {"hours":{"$gte":7}}, or the name of an index (default: all records)')
    .argument('[values]', "after the name of an index: JSON with the values of the index's leading fields")
    .option('--sort <fields>', 'order, such as status,createdAt:desc; of totals, such as sum.hours:desc')
    .option('--select <fields>', 'print only these fields, separated by commas', parseNames)
    .option('--scan', 'examine or sort any number of records')
    .option('--raw', "accept fields and types that the collection's shape excludes")
    .option('--index <name>', "read this index, or key, in place of the planner's choice")
    .option('--limit <count>', 'number of records (default: 100), or of groups (default: all)')
    .option('--reverse', 'begin with the last record')
    .option('--after <cursor>', 'continue after an earlier page')
    .addOption(new Option('--before <cursor>', 'go back from a later page').conflicts('after'))
    .addOption(new Option('--count', 'print only the number of records').conflicts(ofPages));
  defineTotals(command)
    .option('--explain', 'print the plan in place of the records')
    .option('--json', 'print one JSON value: the page with its cursors, the totals, or the plan')
    .addHelpText('after', HELP)
    .action(find);
}

async function find(
  name: string,
  first: string | undefined,
  values: string | undefined,
  options: FindOptions,
): Promise<void> {
  if (!/^[1-9]\d*$/.test(options.limit ?? '1')) throw new UsageError('--limit takes a positive integer');
  const report = parseTotals(options);
  const queryIn = parseQuery(first, values, report === undefined ? options : { ...options, sort: undefined });
  await withClient(
    options,
    async (synod) =>
      withAdviceIn(
        FLAGS,
        printResult(await queryIn(await synod.collection(name, undefined, { raw: options.raw })), report, options),
      ),
    { warn: (warning, text) => warn(warning, rewordAdvice(text, FLAGS)) },
  );
}

/** Reads either form of the arguments, before the command connects. */
function parseQuery(
  first: string | undefined,
  values: string | undefined,
  options: FindOptions,
): (collection: Collection) => RecordQuery<Fields> | Promise<RecordQuery<Fields>> {
  // Within double quotes, a shell replaces `$gt` with nothing.
  if (first !== undefined && /[{,]\s*""\s*:/.test(first))
    throw new UsageError('the condition has an empty name; put it in single quotes, so that the shell keeps each $');
  if (first !== undefined && !/^\s*[{['"]/.test(first)) {
    const flag = (['sort', 'select', 'scan', 'index'] as const).find((each) => options[each] !== undefined);
    if (flag !== undefined)
      throw new UsageError(`--${flag} needs a JSON condition after the collection's name; name an index with --index`);
    const where = exactly(values ?? '{}', (text) => parseRecord(text, 'the condition'));
    return async (collection) => {
      const search = indexSearchOf(await collection.describe(), first, where);
      return collection.find(search.condition as RecordCondition<Fields>, search.options);
    };
  }
  if (values !== undefined)
    throw new UsageError('pass one condition, in single quotes; name an index with --index, and fields with --select');
  const condition = exactly(first ?? '{}', parseOperators) as RecordCondition<Fields>;
  const sort = options.sort === undefined ? undefined : parseSort(options.sort);
  const { select, scan, index } = options;
  return (collection) => collection.find(condition, { sort, ...(select && { select }), scan, index });
}

function exactly<T>(json: string, parse: (json: string) => T): T {
  try {
    return parse(json);
  } catch (error) {
    if (!(error instanceof SynodError) || error.details.reason !== 'inexact-value') throw error;
    const loss = lossIn(json);
    throw new UsageError(`in the condition, ${loss === undefined ? '' : `${loss}; `}${error.message}`);
  }
}

async function printResult(
  query: RecordQuery<Fields>,
  report: Fields | undefined,
  options: FindOptions,
): Promise<void> {
  const { reverse, after, before } = options;
  const limit = options.limit === undefined ? undefined : Number(options.limit);
  if (options.explain === true) return print(planText(await query.explain(), options));
  if (report !== undefined) return print(await totalsText(query, report, options));
  if (options.count === true) return print(`${await query.count({ limit })}\n`);
  const { records, cursor, previous } = await query.page({ limit, reverse, after, before });
  if (options.json === true) return print(`${stringifyRecord({ records, cursor, previous })}\n`);
  for (const record of records) await print(`${stringifyRecord(record)}\n`);
  if (previous !== undefined) process.stderr.write(`earlier records: --before ${previous}\n`);
  if (cursor !== undefined) process.stderr.write(`more records follow: --after ${cursor}\n`);
}

function planText(plan: QueryPlan, { json }: FindOptions): string {
  const advice = plan.advice && rewordAdvice(plan.advice, FLAGS);
  if (json === true) return `${JSON.stringify({ ...plan, advice })}\n`;
  const rows = plan.reads.flatMap(({ index, ranges, filter, covers }) => [
    ['index', index],
    ...(ranges.length === 0 ? ['the whole index'] : ranges).map((range) => ['  range', range]),
    ...(filter === undefined ? [] : [['  filter', filter]]),
    ...(covers === undefined ? [] : [['  covers', `the ${covers}`]]),
  ]);
  if (plan.sortedInMemory.length > 0) rows.push(['sort', `in memory, by ${plan.sortedInMemory.join(', ')}`]);
  if (advice !== undefined) rows.push(['advice', advice]);
  return table(rows);
}
