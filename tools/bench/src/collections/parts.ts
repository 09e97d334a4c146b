import { parseArgs } from 'node:util';
import { keyCountOf } from '../store/keys';
import { collectionsArea } from './area';
import { blogRows } from './blog';
import { diskRows } from './disk';
import { incrementRows } from './increments';
import { largeRecordRows } from './large-records';
import { queryRows } from './queries';
import { readRows } from './reads';
import { ruleRows } from './rules';
import { writeRows } from './writes';

/**
 * Runs the benchmarks of collections whose rows match a pattern.
 * @param args `[PATTERN] [RECORDS] [--cache MEBIBYTES] [--megabytes N]`
 */
export async function collectionParts(say: (text: string) => void, args: string[]): Promise<string> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: { cache: { type: 'string', default: '64' }, megabytes: { type: 'string', default: '2000' } },
  });
  for (const [flag, text] of Object.entries(values))
    if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} is ${text}: give a whole number above 0`);
  const [rows = '', records] = positionals;
  const only = new RegExp(rows);
  // Alternatives inside parentheses stay within one part.
  const namesOnePart = /^(blog|disk|increment|invoices|query|read|rules|write)[^|]*$/.test(
    rows.replace(/\(.*?\)/g, ''),
  );
  const tables = [
    namesOnePart ? '' : await collectionsArea(say, only, keyCountOf(records)),
    await writeRows(say, only),
    await queryRows(say, only),
    await blogRows(say, only, keyCountOf(records)),
    await readRows(say, only, Number(values.cache)),
    await largeRecordRows(say, only),
    await incrementRows(say, only),
    await ruleRows(say, only),
    only.test('disk') ? await diskRows(say, Number(values.megabytes)) : '',
  ];
  return tables.filter(Boolean).join('\n\n');
}
