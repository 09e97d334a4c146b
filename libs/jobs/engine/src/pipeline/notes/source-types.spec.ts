import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { definePipeline, type PipelineContext, type PipelineOptions, type Rows } from '../../api/pipeline';
import { converterOf } from '../../cells/converter';
import { runLocal } from '../../local/run-local';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../../sql/testing/query-bench';

type Row = Record<string, unknown>;
type Table = (context: PipelineContext) => Rows<unknown>;
type Pass = (rows: Rows<Row>) => Rows<unknown>;

const none: Pass = (rows) => rows.filter(() => false);
const copies: Pass = (rows) => rows.map((row) => ({ ...row }));
/** Steps that keep rows, within the query's stage and across stages. */
const KEEPING: [string, Pass][] = [
  ['a filter', (rows) => rows.filter((row) => String(row['id']) === '1')],
  ['a filter that passes nothing', none],
  ['top', (rows) => rows.top(1, (row) => String(row['id']))],
  ['distinct without rows', (rows) => none(rows).distinct()],
  ['rows that two steps take', (rows) => ((kept) => kept.union(kept.distinct()))(none(rows))],
];

whereDuckDbIs('the types of a table', () => {
  const folder = folderForEachTest();

  function file(name: string, text = ''): string {
    const place = path.join(folder(), 'in', name);
    mkdirSync(path.dirname(place), { recursive: true });
    writeFileSync(place, text);
    return place;
  }

  const files =
    (pass: Pass = (rows) => rows, options: object = {}): Table =>
    ({ read }) =>
      pass(read<Row>({ files: path.join(folder(), 'in'), ...options }));

  /** Returns the rows of a query. They are taken before any output can convert them. */
  async function over(table: Table, text: string, records?: Record<string, Row[]>, options: PipelineOptions = {}) {
    const rows: Row[] = [];
    const pipeline = definePipeline(options, (context) =>
      context
        .sql<Row>({ t: table(context) }, text)
        .flatMap((row) => {
          rows.push(row);
          return [];
        })
        .write({ collection: 'out' }),
    );
    await runLocal(pipeline, records);
    return rows;
  }

  async function typesOf(table: Table, records?: Record<string, Row[]>): Promise<string[]> {
    const rows = await over(table, 'SELECT column_name AS name, column_type AS type FROM (DESCRIBE t)', records);
    return rows.map(({ name, type }) => `${String(name)} ${String(type)}`);
  }

  const TYPED = `SELECT id::INTEGER id, 1.5::DECIMAL(12, 2) price, 2::DOUBLE AS rate, NULL::DATE shipped, '12' code, 0.1::FLOAT f,
    '2026-01-01 00:00:00.000000001Z'::TIMESTAMPTZ_NS seen, MAP {1: [{b: '\\x00'::BLOB}]} nested FROM range(1, 3) r(id)`;

  it.each(KEEPING)('after %s, a Parquet file keeps its schema', async (_, pass) => {
    await writeParquet(file('a.parquet'), TYPED);
    expect(await typesOf(files(pass))).toEqual(await typesOf(files()));
  });

  it.each(KEEPING)('after %s, the result of a query keeps its types', async (_, pass) => {
    file('a.csv', 'id\n1\n');
    const result = (context: PipelineContext) => context.sql<Row>({ t: files()(context) }, TYPED);
    const described = await over(files(), `SELECT column_name || ' ' || column_type AS c FROM (DESCRIBE ${TYPED})`);
    expect(await typesOf((context) => pass(result(context)))).toEqual(described.map(({ c }) => c));
  });

  it('the rows of a Parquet file and of a query keep their values', async () => {
    await writeParquet(file('a.parquet'), TYPED);
    const direct = await over(files(), 'FROM t ORDER BY id');
    const distinct = files((rows) => rows.distinct());
    expect(await over(distinct, 'FROM t ORDER BY id')).toEqual(direct);
    expect(await over((it) => it.sql({ t: files()(it) }, 'FROM t'), 'FROM t ORDER BY id')).toEqual(direct);
  });

  it('a Parquet column of the NULL type passes a filter and the option types', async () => {
    await writeParquet(file('a.parquet'), 'SELECT 1 id, NULL coupon');
    for (const table of [files((rows) => rows.filter(() => true)), files(undefined, { types: { id: 'integer' } })])
      expect(await over(table, 'FROM t')).toEqual([{ id: 1, coupon: null }]);
  });

  describe('of JSON', () => {
    const LONG = '1.123456789012345678';
    const all: Pass = (rows) => rows.filter(() => true);

    it('keep the numbers that a double cannot hold', async () => {
      const doc = `'{"r":${LONG},"text":"${LONG}","list":[-${LONG},1,null,0.5],"n":9007199254740993}'::JSON`;
      await writeParquet(
        file('a.parquet'),
        `SELECT ${doc} doc, '${LONG}'::JSON bare, {price: 1.50, docs: [${doc}, '"a"'::JSON, NULL]} nested, MAP {'k': ${doc}} keyed`,
      );
      const text = 'SELECT doc::TEXT a, bare::TEXT b, nested::TEXT c, keyed::TEXT d, typeof(nested) e FROM t';
      const direct = await over(files(), text);
      expect(direct[0]!['b']).toBe(LONG);
      expect(await over(files(all), text)).toEqual(direct);
    });

    it('refuse such a number where it would become text', async () => {
      await writeParquet(file('a.parquet'), `SELECT 1 id, '[${LONG},"2"]'::JSON doc`);
      await expect(over(files(all), 'FROM t')).rejects.toThrow('doc mixes text and numbers');
      expect(await over(files(all), 'SELECT id FROM t')).toEqual([{ id: 1 }]);
    });
  });

  it.each([
    ['TIMESTAMP', 'local-timestamp-micros?'],
    ['TIMESTAMPTZ', 'timestamp-micros?'],
  ])('a far %s beside nanoseconds names a type that holds both', async (type, remedy) => {
    await writeParquet(file('a.parquet'), `SELECT '9999-12-31'::${type} due`);
    await writeParquet(file('b.parquet'), `SELECT '2026-01-01'::${type}_NS due`);
    const text = 'SELECT max(year(due)) y FROM t';
    await expect(over(files(), text)).rejects.toThrow(/due of a.parquet has nanoseconds elsewhere/);
    await expect(over(files(), text)).rejects.toThrow(`'${remedy}' in types`);
    expect(await over(files(undefined, { types: { due: remedy } }), text)).toEqual([{ y: 9999 }]);
  });

  it('an average has the same last digit after a filter', async () => {
    await writeParquet(
      file('a.parquet'),
      'SELECT n % 50 shop, (hash(n) % 9999 / 100)::DECIMAL(9, 2) price FROM range(999) r(n)',
    );
    const text = 'SELECT avg(price) mean, count(*) n FROM t GROUP BY shop ORDER BY shop';
    expect(
      await over(
        files((rows) => rows.filter(() => true)),
        text,
      ),
    ).toEqual(await over(files(), text));
  });

  it.each(KEEPING)('after %s, the types of CSV follow from all cells', async (_, pass) => {
    file('a.csv', 'id,price,zip,day\n1,5,10115,\n2,0.25,01067,2026-01-31\n');
    expect(await typesOf(files(pass))).toEqual(['id BIGINT', 'price DECIMAL(15,2)', 'zip VARCHAR', 'day DATE']);
  });

  it('notes are neither rows nor groups', async () => {
    file('a.csv', 'id\n#1\n');
    const total = files((rows) => none(rows).aggregate(({ count }) => ({ rows: count() })));
    expect(await over(total, 'FROM t')).toEqual([{ rows: 0 }]);
    const shared = definePipeline((context) => {
      const rows = files((all) => all.distinct())(context);
      rows.write({ collection: 'copy' });
      context.sql({ t: rows }, 'FROM t').write({ collection: 'out' });
    });
    expect((await runLocal(shared)).outputs).toEqual({ copy: [{ id: '#1' }], out: [{ id: '#1' }] });
  });

  it('a union has a type that holds the rows of all sides', async () => {
    await writeParquet(file('a.parquet'), 'SELECT 1::TINYINT n, 0.5::DECIMAL(3, 1) price');
    const table: Table = (context) =>
      files()(context).union(files((rows) => rows.map(() => ({ n: 2 ** 40, price: 1_000 })))(context));
    expect(await over(table, 'SELECT sum(n) n, sum(price)::TEXT price FROM t')).toEqual([
      { n: 2 ** 40 + 1, price: '1000.5' },
    ]);
  });

  describe('of CSV', () => {
    const COLUMNS = [
      ['bigint', 'BIGINT', '-9007199254740993', '9007199254740993'],
      ['bigint', 'HUGEINT', '89490200001234567890', '-89490200001234567890'],
      ['decimal(19,3)', 'DECIMAL(19,3)', '90071992547409.93', '.285', '+1.005', '-7'],
      ['decimal(19,18)', 'DECIMAL(19,18)', '1.140000000000000000'],
      ['decimal(28,18)', 'DECIMAL(28,18)', '12.123456789012345678', '0.30000000000000004'],
      ['number', 'DOUBLE', '0.30000000000000004', '1'],
      ['number', 'DOUBLE', '-2.5e3', '1e-300', '0.5'],
      ['boolean', 'BOOLEAN', 'true', 'FALSE'],
      ['date', 'DATE', '2024-02-29', '0001-01-01'],
      ['timestamp-micros', 'TIMESTAMP WITH TIME ZONE', '2026-01-31T09:00Z', '1500-01-31 09:00:00.000001+05:30'],
      ['timestamp-nanos', 'TIMESTAMPTZ_NS', '2026-01-31T09:00:00.000000001-0800', '2026-01-31 09:00:00 UTC'],
      ['local-timestamp-micros', 'TIMESTAMP', '2026-01-31 09:00', '2026-01-31T24:00:00.000000000'],
      ['local-timestamp-nanos', 'TIMESTAMP_NS', '1969-12-31 23:59:59.9999999'],
      ['time-micros', 'TIME', '09:30', '23:59:59.999999'],
      ['time-nanos', 'TIME_NS', '09:30:00.000000001'],
      ...['01067', '+4755', '1E5', 'n/a', ' 1', '2026-02-30', 'true'].map((code) => ['string', 'VARCHAR', '1', code]),
      ['string', 'VARCHAR', 'y', 'no'],
      ['string', 'VARCHAR', '2026-02-28', '2026-02-30'],
    ] as const;

    it('are detected, and each cell has the value that the converter gives it', async () => {
      const cells = [0, 1, 2, 3].map((row) => COLUMNS.map((column) => column[2 + row]));
      file('a.csv', [COLUMNS.map((_, at) => `c${at}`), ...cells].map((row) => `${row.join()}\n`).join(''));
      const table = files(undefined, { header: true });
      expect(await typesOf(table)).toEqual(COLUMNS.map(([, type], at) => `c${at} ${type}`));
      const converted = (cell: string | undefined, at: number): unknown =>
        converterOf(COLUMNS[at]![0] as 'string').convert(cell) ?? null;
      const rows = await over(table, 'FROM t');
      expect(rows.map(Object.values)).toEqual(cells.map((row) => row.map(converted)));
    });

    it('make an empty cell null, and "" too unless the column is text', async () => {
      file('a.csv', 'n,mail,blank\n1,,\n"","",\n');
      expect(await over(files(), 'SELECT n, mail, year(blank::DATE) blank FROM t')).toEqual([
        { n: 1, mail: null, blank: null },
        { n: null, mail: '', blank: null },
      ]);
    });

    it.each([
      ['mixes instants and local times', '2026-01-31T09:00Z', '2026-01-31T09:00', 'utc-timestamp'],
      ['has a time in an unusual form', '2026-01-31 09:00:00 +0200', '2026-01-31t09:00z', 'timestamp'],
      ['mixes numbers and bigints', '9007199254740993', '1e+3', 'decimal(20,0)'],
    ])('need a declaration if a column %s', async (problem, first, second, type) => {
      file('a.csv', `id,v\n1,${first}\n2,${second}\n`);
      await expect(over(files(), 'SELECT max(v) FROM t')).rejects.toThrow(new RegExp(`v ${problem}.*option types`));
      expect(await over(files(), 'SELECT max(id) id FROM t')).toEqual([{ id: 2 }]);
      expect(await over(files(undefined, { types: { v: type } }), 'SELECT count(v) n FROM t')).toEqual([{ n: 2 }]);
    });

    it('can be declared for one column', async () => {
      file('a.csv', 'zip,cents\n10115,9\n,100\n');
      expect(await over(files(undefined, { types: { zip: 'string' } }), 'FROM t')).toEqual([
        { zip: '10115', cents: 9 },
        { zip: '', cents: 100 },
      ]);
      const misspelt = files(undefined, { types: { zpi: 'string?' } });
      await expect(over(misspelt, 'FROM t')).rejects.toThrow('a.csv has no column "zpi"');
    });

    it('a file with only a header has its columns, and no others', async () => {
      file('a.csv', 'id,amount\n');
      expect(await over(files(), 'SELECT sum(amount) total FROM t')).toEqual([{ total: null }]);
      await expect(over(files(), 'SELECT sum(amuont) FROM t')).rejects.toThrow('amuont');
    });
  });

  it.each(['csv', 'parquet'])('a column that a %s file lacks must be optional', async (format) => {
    if (format === 'csv') file('a.csv', 'id\n1\n');
    else await writeParquet(file('a.parquet'), 'SELECT 1 id');
    file('b.csv', 'id,tip\n2,5\n');
    file('c.csv', 'id\n');
    const all: Pass = (rows) => rows.filter(() => true);
    expect(await over(files(all), 'SELECT sum(id) s FROM t')).toEqual([{ s: 3 }]);
    await expect(over(files(all), 'SELECT sum(tip) FROM t')).rejects.toThrow(`tip is missing in a.${format}`);
    expect(await over(files(all, { optionalColumns: ['tip'] }), 'SELECT sum(tip) s FROM t')).toEqual([{ s: 5 }]);
  });

  it('the times of JSON are times, also inside objects, but its texts of digits are text', async () => {
    const line = (time: string): string => JSON.stringify({ seen: time, last: { seen: time }, id: '7' });
    file('a.jsonl', ['2026-01-31T09:00:00.000Z', '2026-01-31T15:00:00.000Z'].map(line).join('\n'));
    const text = "SELECT id FROM t WHERE seen >= '2026-01-31 12:00:00' AND last.seen >= '2026-01-31 12:00:00'";
    expect(await over(files(), text)).toEqual([{ id: '7' }]);
    await expect(over(files(copies), text)).rejects.toThrow('seen is text from a file without types');
  });

  it.each(['csv', 'jsonl'] as const)('an output of %s has the types of its manifest', async (format) => {
    const source = file('../source.csv', 'id\n1\n');
    const own = path.join(folder(), 'in/own');
    const select = "SELECT '12' code, '2026-01-31' AS text, 1.50 price, 2::DOUBLE AS rate, [1] list FROM t";
    await runLocal(
      definePipeline(({ read, sql }) => sql({ t: read({ files: source }) }, select).write({ folder: own, format })),
    );
    expect(await typesOf(({ read }) => read({ files: own }))).toEqual([
      'code VARCHAR',
      'text VARCHAR',
      'price DECIMAL(3,2)',
      'rate DOUBLE',
      'list BIGINT[]',
    ]);
  });

  it.each(['csv', 'jsonl', 'parquet'] as const)('an output of %s without rows has its columns', async (format) => {
    const source = file('../source.csv', 'id\n1\n');
    await runLocal(
      definePipeline(({ read, sql }) =>
        sql({ t: read({ files: source }) }, 'SELECT today() sold FROM t WHERE false').write({
          folder: path.join(folder(), 'in'),
          format,
        }),
      ),
    );
    for (const table of [files(), files(none)]) expect(await typesOf(table)).toEqual(['sold DATE']);
  });

  describe('after a function has passed on cells of CSV', () => {
    const joined: Pass = (rows) => {
      const byCity = (row: Row): string => row['city'] as string;
      return rows.join(rows, byCity, byCity).map(([{ cents }]) => ({ cents }));
    };

    beforeEach(() => void file('a.csv', 'city,cents\nOslo,9\nLima,100\n'));

    it.each([copies, joined])('a column of numbers as text needs a type (%#)', async (pass) => {
      const text = 'SELECT max(cents) most FROM t';
      await expect(over(files(pass), text)).rejects.toThrow(/cents is text from a file without types.*types of read/);
      expect(await over(files(pass, { types: { cents: 'integer' } }), text)).toEqual([{ most: 100 }]);
      expect(await over(files(pass, { types: { cents: 'string' } }), text)).toEqual([{ most: '9' }]);
      const typed = files((rows) => pass(rows).typed({ cents: 'integer' }));
      expect(await over(typed, text)).toEqual([{ most: 100 }]);
    });

    it('other text needs none, and neither does the text of Parquet', async () => {
      expect(await over(files(copies), 'SELECT max(city) c FROM t')).toEqual([{ c: 'Oslo' }]);
      const codes = file('../codes.parquet');
      await writeParquet(codes, "SELECT '12' code");
      const renamed = files((rows) => rows.map(({ code }) => ({ zip: code })), { files: codes });
      expect(await over(renamed, 'FROM t')).toEqual([{ zip: '12' }]);
    });
  });

  describe('on a day without orders', () => {
    const text = 'SELECT count(*) n, sum(cents) cents FROM t WHERE year(placed) = 2026';
    const types = { cents: 'integer', placed: 'timestamp' } as const;
    const orders =
      (pass: Pass): Table =>
      ({ read }) =>
        pass(read<Row>({ collection: 'orders' }));
    const earlier = { orders: [{ cents: 1, placed: new Date(0) }] };

    it('the records that a filter has dropped name the columns', async () => {
      expect(await over(orders(none), text, earlier)).toEqual([{ n: 0, cents: null }]);
    });

    it('an empty collection and the rows of a map need a declaration', async () => {
      await expect(over(orders(none), text, { orders: [] })).rejects.toThrow('t has no rows');
      const mapped: Pass = (rows) => copies(none(rows) as Rows<Row>);
      await expect(over(orders(mapped), text, earlier)).rejects.toThrow('with the step typed');
      const declared: Table = ({ read }) => read({ collection: 'orders', types });
      expect(await over(declared, text, { orders: [] })).toEqual([{ n: 0, cents: null }]);
      const typed = orders((rows) => mapped(rows).typed(types));
      expect(await over(typed, text, earlier)).toEqual([{ n: 0, cents: null }]);
    });

    it('a row that does not fit a declared type is a bad record', async () => {
      const typed = orders((rows) => rows.typed(types));
      const records = { orders: [{ cents: 0.5, placed: new Date(0) }] };
      await expect(over(typed, text, records)).rejects.toThrow('in typed, the column');
    });
  });
});
