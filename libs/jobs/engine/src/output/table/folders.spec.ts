// Tables as whole folders: pipelines write them with `runLocal`, and both DuckDB and the next pipeline read them.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { parquetMetadata } from 'hyparquet';
import type { ColumnType } from '../../cells/column-types';
import { converterOf } from '../../cells/converter';
import { resultFiles } from '../../files/result-files';
import { defineJob, definePipeline, type PipelineContext, type Rows, runLocal } from '../../jobs';
import { PARTITIONS_MAX } from '../../manifest/part-names';
import { folderForEachTest, whereDuckDbIs } from '../../sql/testing/query-bench';
import { Decimal } from '../../values/decimal';
import { judge } from './testing/judge';

const FORMATS = ['csv', 'jsonl', 'parquet'] as const;
const folder = folderForEachTest();
const at = (name: string): string => path.join(folder(), name);
const filesIn = async (name: string): Promise<string[]> =>
  (await resultFiles(localFiles, at(name))).map((file) => file.name);

/** Returns the rows of a pipeline whose only input is one line. */
function rowsFrom({ read }: PipelineContext, rows: readonly object[]): Rows<object> {
  writeFileSync(at('seed.txt'), 'seed\n');
  return read({ files: at('seed.txt'), format: 'text' }).flatMap(() => rows);
}

async function write(rows: readonly object[], output: object): Promise<void> {
  await runLocal(definePipeline((context) => rowsFrom(context, rows).write({ folder: at('out'), ...output })));
}

async function readBack(files = 'out', options: object = {}): Promise<unknown[]> {
  const rows: unknown[] = [];
  const pipeline = definePipeline(({ read }) =>
    read({ files: at(files), ...options })
      .filter((row) => rows.push(row) < 0)
      .write({ folder: at('unused'), replace: true }),
  );
  await runLocal(pipeline);
  return rows;
}

/** Type of a column, its type in DuckDB, and the text of some values in ascending order. */
const TYPES: readonly (readonly [ColumnType, string, readonly string[]])[] = [
  ['string', 'VARCHAR', ['', "'+1", '+47 55', 'a,"b"\n']],
  ['bigint', 'BIGINT', ['-9223372036854775808', '9223372036854775807']],
  ['number', 'DOUBLE', ['-0.1', '1e300']],
  ['boolean', 'BOOLEAN', ['false', 'true']],
  ['decimal(9,2)', 'DECIMAL(9,2)', ['-9999999.99', '-0.01', '1.10', '9999999.99']],
  ['decimal(18,0)', 'DECIMAL(18,0)', ['-999999999999999999', '0', '999999999999999999']],
  ['decimal(19,19)', 'DECIMAL(19,19)', ['-0.9999999999999999999', '0.9999999999999999999']],
  ['decimal(38,9)', 'DECIMAL(38,9)', [`-${'9'.repeat(29)}.999999999`, '-1', '0', '1', `${'9'.repeat(29)}.999999999`]],
  ['date', 'DATE', ['0001-01-01', '1969-12-31', '9999-12-31']],
  ['timestamp', 'TIMESTAMP WITH TIME ZONE', ['1969-12-31T23:59:59.999Z', '2026-01-31T12:00:00Z']],
  ['timestamp-micros', 'TIMESTAMP WITH TIME ZONE', ['1969-12-31T23:59:59.999999Z', '9999-01-31T12:00:00Z']],
  ['local-timestamp-micros', 'TIMESTAMP', ['1969-12-31T23:59:59.999999', '2026-01-31T12:00:00']],
  ['local-timestamp-nanos', 'TIMESTAMP_NS', ['1969-12-31T23:59:59.999999999', '2026-01-31T12:00:00']],
  ['time-micros', 'TIME', ['00:00:00', '23:59:59.999999']],
  ['time-nanos', 'TIME_NS', ['00:00:00.000000001', '23:59:59.999999999']],
];

describe.each(FORMATS)('a table of %s', (format) => {
  it('gives the next pipeline the same values and types', async () => {
    const texts: (readonly [ColumnType, readonly string[]])[] = [
      ...TYPES.map(([type, , values]) => [type === 'bigint' ? 'integer' : type, values] as const),
      ['decimal(76,2)', [`-${'9'.repeat(74)}.99`, `${'9'.repeat(74)}.99`]],
      ['timestamp-nanos', ['1969-12-31T23:59:59.999999999Z']],
      ['binary', ['', '+/8=']],
    ];
    // Parquet does not record that an instant was a Date.
    const kept = texts.filter(([type]) => type !== 'timestamp' || format !== 'parquet');
    const valueOf = (type: ColumnType, text: string | undefined): unknown =>
      text === undefined ? null : converterOf(type === 'integer' ? 'bigint' : type).convert(text);
    const rows = [0, 1, 2, 3, 4, 5].map((index) => ({
      ...Object.fromEntries(kept.map(([type, values]) => [type, valueOf(type, values[index])])),
      '=json': [{ a: [1, 'x'] }, '-x', ''][index] ?? null,
    }));
    await write(rows, {
      format,
      columns: { ...Object.fromEntries(kept.map(([type]) => [type, type])), '=json': 'json' },
    });
    expect(await readBack()).toEqual(rows);
  });

  it('keeps the rows that have only null', async () => {
    const rows = [{ a: null }, { a: '' }, { a: null }];
    await write(rows, { format, columns: { a: 'string' } });
    expect(await readBack()).toEqual(rows);
  });

  it('takes its columns from a typed read', async () => {
    writeFileSync(at('in.csv'), 'day,price,other\n2026-01-31,1.5,x\n2026-01-31,,y\n');
    const pipeline = definePipeline(({ read }) =>
      read({ files: at('in.csv'), columns: { price: 'decimal(5,2)?', day: 'date' } })
        .filter(({ price }) => price !== null)
        .distinct()
        .write({ folder: at('out'), format }),
    );
    await runLocal(pipeline);
    expect(await readBack()).toEqual([{ price: Decimal.from('1.50'), day: Temporal.PlainDate.from('2026-01-31') }]);
  });
});

whereDuckDbIs('DuckDB as the reader of a table', () => {
  it.each(TYPES)('gets the type, the values and true statistics of %s from Parquet', async (type, sqlType, texts) => {
    await write(
      [...texts, ...texts, null].map((x) => ({ x })),
      { format: 'parquet', columns: { x: type } },
    );
    const file = `'${at('out/*.parquet')}'`;
    expect(await judge(`SELECT DISTINCT typeof(x) FROM ${file}`)).toEqual([[sqlType]]);
    for (const text of texts) {
      // DuckDB skips a row group by its statistics.
      const value = `'${text.replaceAll("'", "''")}'::${sqlType}`;
      expect(await judge(`SELECT count(*) FROM ${file} WHERE x = ${value}`)).toEqual([[2n]]);
    }
  });

  it.each(['csv', 'jsonl'] as const)('gets the values of all types from %s', async (format) => {
    for (const [type, sqlType, texts] of TYPES) {
      const options = { format, replace: true, ...(format === 'csv' && { escapeFormulas: false }) };
      await write(
        texts.map((x) => ({ x })),
        { ...options, columns: { x: type } },
      );
      // DuckDB parses a number of JSON as a double.
      if (format === 'jsonl' && type.startsWith('decimal')) {
        expect(readFileSync(at('out/part-00000.jsonl'), 'utf8')).toContain(`{"x":${texts[0]}}`);
        continue;
      }
      const reader = format === 'csv' ? 'read_csv' : 'read_json';
      const csv = format === 'csv' ? ', header = true, allow_quoted_nulls = false' : '';
      const list = texts.map((text) => `'${text.replaceAll("'", "''")}'::${sqlType}`).join();
      const table = `${reader}('${at(`out/*.${format}`)}', columns = {x: '${sqlType}'}${csv})`;
      expect([type, await judge(`SELECT list(x) = [${list}] FROM ${table}`)]).toEqual([type, [[true]]]);
    }
  });
});

whereDuckDbIs('a write without columns after a query', () => {
  const QUERY = `SELECT n AS "2", DATE '2026-01-31' AS "1", (n / 4)::DECIMAL(5, 2) AS price, [n] AS list FROM t`;
  const RESULT = { 2: 1, 1: Temporal.PlainDate.from('2026-01-31'), price: Decimal.from('0.25'), list: [1] };
  type Way = readonly [name: string, options: object, steps: (rows: Rows<unknown>) => Rows<unknown>];
  const twice = (rows: Rows<unknown>, name: string): Rows<unknown> => {
    rows.write({ folder: at(name), replace: true });
    return rows;
  };
  const WAYS: readonly Way[] = [
    ['directly', {}, (rows) => rows],
    ["with onError: 'skip'", { onError: 'skip' }, (rows) => rows.filter(() => true)],
    [
      'beside another consumer',
      {},
      (rows) =>
        twice(
          twice(rows, 'all').filter(() => true),
          'some',
        ),
    ],
  ];

  function run([, options, steps]: Way, query: string, output: object): Promise<unknown> {
    const build = (context: PipelineContext): void =>
      steps(context.sql({ t: rowsFrom(context, [{ n: 1 }]) }, query)).write({
        folder: at('out'),
        replace: true,
        ...output,
      });
    return runLocal(definePipeline(options, build));
  }

  it.each(WAYS)('has the types of the query, %s', async (...way) => {
    for (const format of FORMATS) {
      await run(way, QUERY, { format });
      expect([format, await readBack()]).toEqual([format, [RESULT]]);
    }
  });

  it.each(WAYS)('has a header or a schema without rows, %s', async (...way) => {
    await run(way, `${QUERY} WHERE n < 0`, { format: 'csv', partitionBy: ['price'] });
    expect(readFileSync(at('out/part-00000.csv'), 'utf8')).toBe('"2","1",price,list\n');
    await run(way, `${QUERY} WHERE n < 0`, { format: 'parquet' });
    const { schema } = parquetMetadata(new Uint8Array(readFileSync(at('out/part-00000.parquet'))).buffer);
    expect(schema.slice(1).map(({ name }) => name)).toEqual(['2', '1', 'price', 'list', 'list', 'element']);
  });

  it('fails if partitionBy names no column of the query', async () => {
    await expect(run(WAYS[0]!, QUERY, { partitionBy: ['prize'] })).rejects.toThrow('but the columns are 2, 1, price');
  });

  it('is refused after a map', async () => {
    const mapped: Way = ['', {}, (rows) => rows.map((row) => row)];
    await expect(run(mapped, QUERY, { format: 'csv' })).rejects.toThrow('needs the columns of these rows');
  });
});

describe('partitionBy', () => {
  const SHOPS = [
    '../../x',
    '',
    ' ',
    '.',
    '007',
    'a=b/c%41',
    'a+b*',
    'NULL',
    '__HIVE_DEFAULT_PARTITION__',
    'x.crc',
    '北~',
    null,
  ];
  const ROWS = SHOPS.map((shop, id) => ({ id, _year: 2025 + (id % 2), shop }));
  const output = { columns: { id: 'integer', _year: 'integer', shop: 'string' }, partitionBy: ['_year', 'shop'] };
  const byId = (rows: unknown[]): unknown[] => (rows as { id: number }[]).toSorted((a, b) => a.id - b.id);

  it.each(FORMATS)('gives the next pipeline the same rows of %s, whatever their text', async (format) => {
    await write(ROWS, { format, ...output });
    expect(byId(await readBack())).toEqual(ROWS);
    expect(await readBack('out', { where: { shop: 'a=b/c%41' } })).toEqual([ROWS[5]]);
    expect(await readBack('out/%5Fyear=2025/shop=007')).toEqual([ROWS[4]]);
    expect(await filesIn('out')).toContain(`%5Fyear=2025/shop=..%2F..%2Fx/part-00003.${format}`);
  });

  whereDuckDbIs('DuckDB as the reader of partitions', () => {
    it.each(FORMATS)('gets the same values from the folders of %s', async (format) => {
      await write(ROWS, { format, ...output, partitionBy: ['shop'] });
      const reader = `read_${format.replace('jsonl', 'json')}('${at(`out/*/*.${format}`)}', hive_partitioning = true)`;
      expect((await judge(`SELECT shop FROM ${reader} ORDER BY id`)).flat()).toEqual(SHOPS);
    });

    it('gets the values of a column whose name has an escape', async () => {
      await write(ROWS, { format: 'parquet', ...output });
      const rows = await judge(`SELECT _year::INTEGER FROM '${at('out/*/*/*.parquet')}' ORDER BY id`);
      expect(rows.flat()).toEqual(ROWS.map(({ _year }) => _year));
    });
  });

  it('keeps the order within each partition of a task whose rows exceed the memory', async () => {
    const text = (id: number): string => 'x\n'.repeat(id === 50 ? 5e6 : 5e4);
    const rows = Array.from({ length: 200 }, (_, id) => ({ id, k: id > 120 ? id % 5 : id % 3, text: text(id) }));
    await write(rows, { partitionBy: ['k'] });
    const found = (await filesIn('out')).map((name) => readFileSync(at(`out/${name}`), 'utf8'));
    const wanted = [0, 1, 2, 3, 4].map((k) => rows.flatMap((row) => (row.k === k ? `${JSON.stringify(row)}\n` : [])));
    expect(found.map((file, k) => file === wanted[k]!.join(''))).toEqual(Array(5).fill(true));
  });

  it.each<[string, object[], string]>([
    [
      'too many partitions',
      Array.from({ length: PARTITIONS_MAX + 1 }, (_, k) => ({ k })),
      'more than 10000 partitions',
    ],
    ['a long value', [{ k: '北'.repeat(30) }], 'more than 255 characters'],
    ['nested data', [{ k: [1] }], 'needs text, a number or a time'],
    ['a missing field', [{ key: 1 }], "has no field 'k'"],
  ])('refuses %s, and leaves nothing', async (_, rows, message) => {
    await expect(write(rows, { partitionBy: ['k'] })).rejects.toThrow(message);
    expect(readdirSync(folder())).toEqual(['seed.txt']);
  });

  it('leaves no earlier partition when it replaces a folder', async () => {
    await write([{ k: 1 }, { k: 2 }], { partitionBy: ['k'] });
    await write([{ k: 2, isNew: true }], { partitionBy: ['k'], replace: true });
    expect([existsSync(at('out/k=1')), await readBack()]).toEqual([false, [{ k: 2, isNew: true }]]);
  });

  it('works in a job, whose test gets the rows without their folders', async () => {
    writeFileSync(at('in.txt'), 'b\na\nb\n');
    const job = defineJob({
      input: { files: at('in.txt') },
      map: ({ value, emit }) => emit(value, 1),
      reduce: 'sum',
      output: { folder: at('out'), format: 'csv', columns: ['word', 'n'], partitionBy: ['word'] },
    });
    expect((await runLocal(job, ['a'])).pairs).toEqual([['a', 'a,1']]);
    await runLocal(job);
    expect(await filesIn('out')).toEqual(['word=a/part-00000.csv', 'word=b/part-00001.csv']);
    expect(readFileSync(at('out/word=b/part-00001.csv'), 'utf8')).toBe('word,n\nb,2\n');
  });
});

describe('the rows for the store', () => {
  const outputsOf = async (row: object, output: object): Promise<unknown> => {
    const pipeline = definePipeline(({ read }) => read({ files: 'in' }).write(output as never));
    return (await runLocal(pipeline, { in: [row] })).outputs;
  };

  it('become records of a collection if nothing is lost', async () => {
    const row = { price: Decimal.from('1.10'), day: Temporal.PlainDate.from('2026-01-31') };
    expect(await outputsOf(row, { collection: 'c' })).toEqual({ c: [{ price: 1.1, day: new Date('2026-01-31') }] });
    const wide = { price: Decimal.from('12345678901234567.89') };
    await expect(outputsOf(wide, { collection: 'c' })).rejects.toThrow("cannot hold the field 'price'");
  });

  it.each([Decimal.from('1.10'), Temporal.PlainDate.from('2026-01-31')])('are refused in a prefix: %s', async (x) => {
    await expect(outputsOf({ key: 'k', value: { x } }, { store: 'p/' })).rejects.toThrow("in the field 'x'");
  });
});
