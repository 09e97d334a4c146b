import { type Fields, parseGroups, parseSort, reportOf, stringifyValue, totalsTable } from '@synod/records';
import type { RecordQuery } from '@synod/sdk';
import { type Command, Option } from 'commander';
import { table } from '../format';
import { parseNames } from './import/options';

export interface TotalsFlags extends Partial<Record<'sum' | 'avg' | 'min' | 'max' | 'distinct', string[]>> {
  readonly each?: string;
  readonly by?: string;
  readonly sort?: string | undefined;
  readonly limit?: string;
  readonly json?: boolean;
}

/** Gives `collection find` the flags that ask for totals. */
export function defineTotals(command: Command): Command {
  const flag = (flags: string, description: string): Option =>
    new Option(flags, description).conflicts(['select', 'include', 'skip', 'after', 'before', 'reverse', 'live']);
  return command
    .addOption(flag('--by <fields>', 'print totals for each value of these fields or periods'))
    .addOption(flag('--sum <fields>', 'print the sums of these fields').argParser(parseNames))
    .addOption(flag('--avg <fields>', 'print the averages of these fields').argParser(parseNames))
    .addOption(flag('--min <fields>', 'print the lowest values of these fields').argParser(parseNames))
    .addOption(flag('--max <fields>', 'print the highest values of these fields').argParser(parseNames))
    .addOption(
      flag('--distinct <fields>', 'print the numbers of different values in these fields').argParser(parseNames),
    )
    .addOption(flag('--each <field>', 'print totals of the elements of this array'));
}

/** Returns checked options for `aggregate`; undefined if no flag asks for totals. */
export function parseTotals({ each, by, sum, avg, min, max, distinct, sort, limit }: TotalsFlags): Fields | undefined {
  if ((each ?? by ?? sum ?? avg ?? min ?? max ?? distinct) === undefined) return undefined;
  const report = {
    each,
    by: by === undefined ? undefined : parseGroups(by),
    sum,
    avg,
    min,
    max,
    distinct,
    sort: sort === undefined ? undefined : parseSort(sort),
    limit: limit === undefined ? undefined : Number(limit),
  };
  reportOf(report);
  return report;
}

export async function totalsText(query: RecordQuery<Fields>, report: Fields, { json }: TotalsFlags): Promise<string> {
  const totals = await query.aggregate(report);
  if (json === true) return `${stringifyValue(totals)}\n`;
  const { columns, rows } = totalsTable(report, totals);
  return table([columns.map(headingOf), ...rows.map((row) => row.map(stringifyValue))]);
}

function headingOf(column: string): string {
  const [part = '', ...steps] = column.split('.');
  if (part === 'count') return 'COUNT';
  return part === 'group' ? steps.join('.') : `${part.toUpperCase()}(${steps.join('.')})`;
}
