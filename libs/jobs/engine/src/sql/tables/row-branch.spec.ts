import * as fc from 'fast-check';
import { failureOf, query, type TestTable, whereDuckDbIs } from '../testing/query-bench';
import { prepareRow } from './messages';

async function typesOf(t: TestTable): Promise<Record<string, unknown>> {
  const described = await query('DESCRIBE t', { t });
  return Object.fromEntries(described.map((row) => [String(row['column_name']), row['column_type']]));
}

it.each([new Map(), () => 1, new Date(NaN), { '\ud800': 1 }])('a row with %p is refused', (value) => {
  expect(() => prepareRow({ value })).toThrow(/^SQL cannot hold/);
});

whereDuckDbIs('a table of rows', () => {
  it('each value comes back as it went in', async () => {
    const maybe = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(value, { nil: null });
    const text = fc.string({ unit: 'binary' });
    const date = fc.date({ noInvalidDate: true });
    const row = fc.record(
      {
        text: maybe(text),
        'an "odd\' name': maybe(fc.boolean()),
        integer: maybe(fc.oneof(fc.maxSafeInteger(), fc.bigInt({ min: 2n ** 53n, max: 2n ** 127n - 1n }))),
        float: maybe(fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0)),
        date: maybe(date),
        bytes: maybe(fc.uint8Array()),
        nested: maybe(
          fc.array(
            maybe(fc.record({ date, "it's": fc.array(text), bytes: fc.uint8Array() }, { noNullPrototype: true })),
          ),
        ),
      },
      { noNullPrototype: true },
    );
    await fc.assert(
      fc.property(fc.array(row, { minLength: 1, maxLength: 40, size: 'max' }), async (t) => {
        expect(await query('FROM t', { t })).toEqual(t);
      }),
      { numRuns: 30 },
    );
  });

  it('types follow from all rows of all tasks', async () => {
    const early = Array.from({ length: 50_000 }, (_, n) => ({ a: n, b: n, c: null, d: { x: 1 } }));
    const late = [{ a: 0.5, b: 2n ** 70n, c: new Date(0), d: { y: [true] }, e: Uint8Array.of(1) }];
    const t = { tasks: [early, late] };
    expect(await typesOf(t)).toEqual({
      a: 'DOUBLE',
      b: 'HUGEINT',
      c: 'TIMESTAMP WITH TIME ZONE',
      d: 'STRUCT(x BIGINT, y BOOLEAN[])',
      e: 'BLOB',
    });
    expect(await query('SELECT count(*) n, count(e) e, sum(d.x) x FROM t', { t })).toEqual([
      { n: 50_001, e: 1, x: 50_000 },
    ]);
  });

  it.each<[string, unknown, unknown]>([
    ['v mixes numbers and text', 1, '1'],
    ['v mixes numbers and bigints', 0.5, 2n ** 53n + 1n],
    ['v mixes text and dates', new Date(0), '1970-01-01'],
    ['v.a[] mixes booleans and numbers', { a: [1] }, { a: [true] }],
    ['v mixes arrays and objects', [], {}],
    ['v.A is also spelled in another case', { a: 1 }, { A: 1 }],
    ['v has a text with half of a surrogate pair', 'ok', 'cut \ud83d'],
    ['v.a[] has a text with half of a surrogate pair', { a: ['cut \ud83d'] }, null],
    ['v has an integer of more than 128 bits', 1, 2n ** 127n],
    ['v has more than 2000 different fields', {}, Object.fromEntries(Array.from({ length: 2_001 }, (_, n) => [n, n]))],
  ])('if %s, only the queries that use v fail', async (problem, first, second) => {
    const t = [first, second].map((v, id) => ({ id, v }));
    expect(await query('SELECT * EXCLUDE (v) FROM t', { t })).toEqual([{ id: 0 }, { id: 1 }]);
    for (const text of ['FROM t', 'SELECT sum(v) FROM t', 'SELECT upper(v) FROM t', 'SELECT id FROM t WHERE v = 1'])
      expect(await failureOf(query(text, { t }))).toContain(`in the table t, ${problem}`);
  });

  it('a declared text with half of a surrogate pair does not become null', async () => {
    const t = { declared: { v: 'string' } as const, tasks: [[{ v: '\ud83d' }]] };
    expect(await failureOf(query('FROM t', { t }))).toContain('v has a text with half of a surrogate pair');
  });

  it('columns that differ only in case are not merged', async () => {
    const t = [{ id: 1 }, { ID: 2 }];
    expect(await query('SELECT count(*) n FROM t', { t })).toEqual([{ n: 2 }]);
    expect(await failureOf(query('SELECT id FROM t', { t }))).toContain('is also spelled');
  });

  it('a column or field with only nulls fits any use', async () => {
    const t = [{ a: null, b: { c: null }, d: [], e: {} }];
    const text = 'SELECT sum(a) s, max(a > now()) l, max(upper(b.c)) u, sum(b.c) c, max(len(d)) d, first(e) e FROM t';
    expect(await query(text, { t })).toEqual([{ s: null, l: null, u: null, c: null, d: 0, e: {} }]);
  });

  it('a row that is no object, has no field, or is very long is a row', async () => {
    expect(await query('FROM t', { t: ['a', null] })).toEqual([{ value: 'a' }, { value: null }]);
    expect(await query('SELECT count(*) n FROM t', { t: [{}, {}] })).toEqual([{ n: 2 }]);
    expect(await query('FROM t', { t: [{ '': 'a' }] })).toEqual([{ column1: 'a' }]);
    expect(await query('SELECT length(a) n FROM t', { t: [{ a: 'é'.repeat(1e7) }] })).toEqual([{ n: 1e7 }]);
  });

  it('NaN and infinity reach the query', async () => {
    const t = [NaN, -Infinity].map((a) => ({ a }));
    expect(await query('SELECT a::VARCHAR a FROM t', { t })).toEqual([{ a: 'nan' }, { a: '-inf' }]);
  });

  it('declared types hold with and without rows', async () => {
    const declared = { price: 'number', day: 'date?', note: 'string?' } as const;
    for (const rows of [[], [{ price: 1, day: new Date(0), note: null }]])
      expect(await typesOf({ declared, tasks: [rows] })).toEqual({
        price: 'DOUBLE',
        day: 'DATE',
        note: 'VARCHAR',
      });
  });

  it('cells are numbers only if the whole column is, and no digit is lost', async () => {
    const rows = [
      { n: '1', x: '2', zip: '10115', id: '9007199254740993', long: '9007199254740993', word: '1', none: '' },
      { n: '', x: '-2.5e3', zip: '01067', id: '1', long: '0.5', word: 'n/a', none: '' },
    ];
    const t = { tasks: rows.map((row) => [row]), form: 'cells' as const };
    expect(await query('FROM t', { t })).toEqual([
      { ...rows[0], n: 1, x: 2, id: 9007199254740993n, long: '9007199254740993.0', none: null },
      { ...rows[1], n: null, x: -2_500, id: 1, long: 0.5, none: null },
    ]);
  });

  it.each<[string, object[]]>([
    ['SELECT count(*) n, sum(cents) AS cents FROM orders WHERE day > now()', [{ n: 0, cents: null }]],
    ['FROM orders', []],
    ['SELECT id, sum(cents) total FROM orders JOIN customers USING (id) GROUP BY 1 ORDER BY total', []],
    [
      'SELECT id + 1 AS a, a * 2 AS b, o.cents FROM customers LEFT JOIN orders o ON o.customer = id',
      [{ a: 2, b: 4, cents: null }],
    ],
    ['SELECT id FROM customers WHERE id NOT IN (SELECT customer FROM orders)', [{ id: 1 }]],
  ])('a table without rows or known columns serves "%s"', async (text, rows) => {
    expect(await query(text, { orders: [], customers: [{ id: 1 }] })).toEqual(rows);
  });

  it('a query that needs the types of a table without rows says so', async () => {
    expect(await failureOf(query('SELECT year(day) FROM orders', { orders: [] }))).toContain(
      'the table orders has no rows',
    );
    expect(await query('SELECT year(orders.day::DATE) FROM orders', { orders: [] })).toEqual([]);
  });

  it('a table may be larger than the memory of DuckDB', async () => {
    const t = Array.from({ length: 100_000 }, (_, n) => ({ text: String(n).padEnd(1_000, '.') }));
    expect(await query('SELECT sum(length(text)) n FROM t', { t }, { limits: { memoryMb: 300 } })).toEqual([
      { n: 1e8 },
    ]);
  });
});
