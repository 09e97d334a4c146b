// Values for which JSON has no type come back from an output as they were written.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { cellText } from '../../cells/converter';
import { definePipeline, runLocal } from '../../jobs';
import { FOUND_COLUMNS_MAX, foundColumns } from '../../manifest/found-columns';
import { answerOf } from '../../sql/parquet/testing/ways';
import { folderForEachTest, whereDuckDbIs } from '../../sql/testing/query-bench';
import { Decimal } from '../../values/decimal';
import { FoundTypes } from './found-types';
import { judge } from './testing/judge';

const folder = folderForEachTest();
const at = (name: string): string => path.join(folder(), name);

function seed(): { files: string; format: 'text' } {
  writeFileSync(at('seed.txt'), 'seed\n');
  return { files: at('seed.txt'), format: 'text' };
}

async function write(rows: readonly object[], output: object = {}): Promise<void> {
  await runLocal(
    definePipeline(({ read }) =>
      read(seed())
        .flatMap(() => rows)
        .write({ folder: at('out'), ...output }),
    ),
  );
}

async function writeQuery(query: string, format: string): Promise<void> {
  const output: object = { format };
  await runLocal(
    definePipeline(({ read, sql }) =>
      sql<object>({ t: read(seed()).map((line) => ({ line })) }, query).write({ folder: at('out'), ...output }),
    ),
  );
}

/** Returns a value with the class and the text of each of its scalars. */
function described(value: unknown): unknown {
  if (value === null || value === undefined) return value;
  if (value instanceof Uint8Array) return `bytes ${value.join()}`;
  const text = cellText(value);
  if (text !== undefined) return `${value.constructor.name} ${text}`;
  if (Array.isArray(value)) return value.map(described);
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, described(part)]));
}

async function readBack(): Promise<unknown[]> {
  const rows: unknown[] = [];
  const pipeline = definePipeline(({ read }) =>
    read({ files: at('out') })
      .filter((row) => rows.push(described(row)) < 0)
      .write({ folder: at('unused') }),
  );
  await runLocal(pipeline);
  return rows;
}

describe('JSON lines without declared types', () => {
  const row = {
    net: Decimal.from('0.10'),
    wide: Decimal.from('0.10000000000000001'),
    day: Temporal.PlainDate.from('2026-01-31'),
    far: Temporal.PlainDate.from('+012026-01-31'),
    date: new Date(5),
    instant: new Temporal.Instant(1n),
    local: Temporal.PlainDateTime.from('2026-01-31T12:00:00.000001'),
    clock: Temporal.PlainTime.from('08:30'),
    text: '2026-01-31',
    ratio: 0.5,
    count: 3,
  };

  it.each([{}, { columns: Object.keys(row) }, { partitionBy: ['day'] }])(
    'keep their values with %j',
    async (output) => {
      await write([row], { format: 'jsonl', ...output });
      expect(await readBack()).toEqual([described(row)]);
    },
  );

  it('keep bytes, nulls and missing fields', async () => {
    const rows = [{ blob: Uint8Array.of(0xf8), net: null }, { net: Decimal.from('1.5') }, { other: 1 }];
    await write(rows);
    expect(await readBack()).toEqual(rows.map(described));
  });

  it('give decimals and whole numbers the largest scale of their column', async () => {
    await write([0, Decimal.from('1.5'), Decimal.from('0.125'), 10n ** 30n].map((net) => ({ net })));
    const texts = ['0.000', '1.500', '0.125', `${10n ** 30n}.000`];
    expect(await readBack()).toEqual(texts.map((text) => ({ net: `Decimal ${text}` })));
  });

  it('take the kinds of all tasks into account', async () => {
    for (const name of ['a', 'b']) writeFileSync(at(`${name}.txt`), `${name}\n`);
    const rows: Record<string, object> = { a: { x: row.day, y: null }, b: { x: 'never', y: row.net } };
    const pipeline = definePipeline(({ read }) =>
      read({ files: at('a.txt'), format: 'text' })
        .union(read({ files: at('b.txt'), format: 'text' }))
        .map((line) => rows[line]!)
        .write({ folder: at('out') }),
    );
    await runLocal(pipeline);
    expect(readdirSync(at('out'))).toContain('part-00001.jsonl');
    expect(await readBack()).toEqual([{ x: 'String 2026-01-31', y: null }, described(rows['b'])]);
  });

  it('give no type to a column that a task with too many columns has not observed', () => {
    const [wide, narrow] = [new FoundTypes(), new FoundTypes()];
    wide.note({ seen: row.day });
    for (let count = 0; count < FOUND_COLUMNS_MAX; count++) wide.note({ [`c${count}`]: count });
    wide.note({ hidden: 'never' });
    narrow.note({ seen: row.day, hidden: row.day });
    expect(foundColumns([wide.found!, narrow.found!])).toEqual([{ name: 'seen', type: 'date' }]);
  });
});

whereDuckDbIs('the result of a query', () => {
  it('sums the decimals of plain JSON lines exactly', async () => {
    await write(['0.10', '0.20'].map((net) => ({ net: Decimal.from(net) })));
    const { rows } = await answerOf('direct', { files: at('out') }, 'SELECT sum(net)::VARCHAR s FROM t');
    expect(rows).toEqual([{ s: '0.30' }]);
  });

  it('keeps all digits of the numbers in JSON', async () => {
    await writeQuery(`SELECT '{"r":1.123456789012345678,"c":0.10000000000000001}'::JSON j`, 'jsonl');
    expect(readFileSync(at('out/part-00000.jsonl'), 'utf8')).toBe(
      '{"j":{"r":1.123456789012345678,"c":0.10000000000000001}}\n',
    );
  });

  it.each(['parquet', 'jsonl', 'csv'])('keeps the types inside structs, lists and maps in %s', async (format) => {
    await writeQuery(
      `SELECT {amt: 1.10, "day": DATE '2026-01-01', none: NULL::DATE, wide: 1234567890123456.25} s,
        [[0.50, NULL], [], NULL] l, MAP {'a': {blob: '\\xF8'::BLOB, text: '2026-01-01', ratio: 0.5::DOUBLE}} m`,
      format,
    );
    expect(await readBack()).toEqual([
      {
        s: { amt: 'Decimal 1.10', day: 'PlainDate 2026-01-01', none: null, wide: 'Decimal 1234567890123456.25' },
        l: [['Decimal 0.50', null], [], null],
        m: { a: { blob: 'bytes 248', text: 'String 2026-01-01', ratio: 'Number 0.5' } },
      },
    ]);
    const { rows } = await answerOf('direct', { files: at('out') }, 'SELECT sum(s.amt)::VARCHAR s FROM t');
    expect(rows).toEqual([{ s: '1.10' }]);
  });

  it('has nested columns in Parquet that DuckDB reads unchanged, with nulls at every level', async () => {
    const some = (prime: number, value: string): string => `if(i % ${prime} = 0, NULL, ${value})`;
    const leaves = `{amt: ${some(2, '(i / 100)::DECIMAL(12,2)')}, wide: (-i)::DECIMAL(38,18), flag: ${some(3, 'i % 2 = 0')},
      "day": ${some(5, "DATE '2026-01-01' + i::INT")}, moment: make_timestamp(i), clock: TIME '08:30:00',
      text: ${some(7, "repeat('é', i % 3)")}, bytes: 'a'::BLOB, doc: ${some(3, 'json_array(i)')}, constructor: i}`;
    const query = `SELECT i, ${some(11, leaves)} s,
      ${some(13, `[${some(17, leaves)}, ${leaves}][:i % 3]`)} l,
      ${some(19, `[${some(2, `[i, ${some(3, 'i')}][:i % 5]`)}, []]`)} ll,
      ${some(23, `if(i % 4 = 0, MAP {}, MAP {DATE '2026-01-01': ${some(3, `{deep: ${some(5, '[i]')}}`)}})`)} m,
      MAP {'': i, 'key': NULL} texts, MAP {i: 1.5} numbers
      FROM range(500) r(i)`;
    await writeQuery(query, 'parquet');
    const file = `'${at('out')}/*.parquet'`;
    const typesOf = async (from: string): Promise<unknown[]> =>
      (await judge(`DESCRIBE FROM ${from}`)).map(([, type]) => type);
    expect(await typesOf(file)).toEqual(await typesOf(`(${query})`));
    for (const filter of ['true', 's IS NULL', 's.amt IS NULL', 's.wide < -490', 'l IS NULL', 'm IS NOT NULL']) {
      const digest = (from: string): string =>
        `SELECT count(*), md5(string_agg(t::VARCHAR, '' ORDER BY i)) FROM ${from} t WHERE ${filter}`;
      expect(await judge(digest(file))).toEqual(await judge(digest(`(${query})`)));
    }
    const [direct, filtered] = [
      await answerOf('direct', { files: at('out') }, 'FROM t ORDER BY i'),
      await answerOf('filter', { files: at('out') }, 'FROM t ORDER BY i'),
    ];
    expect(direct.isDirect).toBe(true);
    expect(filtered.rows).toEqual(direct.rows);
  });

  it('refuses a nested integer that Parquet cannot hold', async () => {
    await expect(writeQuery('SELECT [1::HUGEINT << 70] l', 'parquet')).rejects.toThrow(
      /the column 'l' needs a value that fits.*DECIMAL\(38,0\)/,
    );
  });
});
