import * as fc from 'fast-check';
import { Decimal } from '../../values/decimal';
import { dayAt, instantAt, localTimeAt, timeOfDayAt } from '../../values/times';
import { failureOf, query, type TestTable, whereDuckDbIs } from '../testing/query-bench';
import { prepareRow } from './messages';

async function typesOf(t: TestTable): Promise<Record<string, unknown>> {
  const described = await query('DESCRIBE t', { t });
  return Object.fromEntries(described.map((row) => [String(row['column_name']), row['column_type']]));
}

it.each([new Map(), () => 1, new Date(NaN), /a/.exec('a'), { '\ud800': 1 }])('a row with %p is refused', (value) => {
  expect(() => prepareRow({ value })).toThrow(/^SQL cannot hold/);
});

whereDuckDbIs('a table of rows', () => {
  it('each value comes back as it went in', async () => {
    const maybe = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(value, { nil: null });
    const text = fc.string({ unit: 'binary' });
    const within = (bound: bigint): fc.Arbitrary<bigint> => fc.bigInt({ min: -bound, max: bound });
    const micros = within(8_640_000_000_000_000_000n - 1n).map((value) => value * 1_000n);
    const nanos = within(9_223_000_000_000_000_000n);
    const date = micros.map(instantAt);
    const day = fc.integer({ min: -1e8, max: 1e8 }).map(dayAt);
    const decimal = (digits: bigint, scale: number): fc.Arbitrary<Decimal> =>
      within(10n ** digits - 1n).map((units) => Decimal.ofUnits(units, scale));
    const row = fc.record(
      {
        text: maybe(text),
        'an "odd\' name': maybe(fc.boolean()),
        integer: maybe(fc.oneof(fc.maxSafeInteger(), fc.bigInt({ min: 2n ** 53n, max: 2n ** 127n - 1n }))),
        float: maybe(fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0)),
        date: maybe(date),
        day: maybe(day),
        price: maybe(decimal(15n, 2)),
        wide: maybe(decimal(38n, 20)),
        fine: maybe(nanos.map(instantAt)),
        local: maybe(micros.map(localTimeAt)),
        fineLocal: maybe(nanos.map(localTimeAt)),
        clock: maybe(fc.bigInt({ min: 0n, max: 86_399_999_999_999n }).map(timeOfDayAt)),
        bytes: maybe(fc.uint8Array()),
        nested: maybe(
          fc.array(
            maybe(
              fc.record(
                { date, day, tiny: decimal(38n, 38), "it's BLOB": fc.array(text), bytes: fc.uint8Array() },
                { noNullPrototype: true },
              ),
            ),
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
    ['v mixes text and instants', new Date(0), '1970-01-01'],
    ['v mixes instants and local times', new Date(0), localTimeAt(0n)],
    ['v mixes numbers and decimals', 0.5, Decimal.from('0.5')],
    ['v has decimals that need 39 digits', Decimal.from('1e30'), Decimal.from('1e-8')],
    ['v has nanoseconds, which SQL holds only from 1678', instantAt(1n), new Date('2300-01-01')],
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
    for (const rows of [[], [{ price: 1, day: dayAt(0), note: null }]])
      expect(await typesOf({ declared, tasks: [rows] })).toEqual({
        price: 'DOUBLE',
        day: 'DATE',
        note: 'VARCHAR',
      });
  });

  it('a column of decimals has their largest scale, and leaves room for products and for other scales', async () => {
    const t = [
      { price: Decimal.from('1000000.5'), rate: Decimal.from('1.123456789'), count: 1 },
      { price: Decimal.from('0.25'), rate: 2, count: 1 },
    ];
    const text = `SELECT max(price * rate * rate)::VARCHAR AS product,
      max(CASE WHEN rate < 2 THEN price * count * 1.05 ELSE price * count END)::VARCHAR AS either FROM t`;
    expect(await query(text, { t })).toEqual([{ product: '1262155.78782776889609526050', either: '1050000.5250' }]);
  });

  it.each(['SELECT sum(cents) FROM orders', 'SELECT year(orders.day::DATE) FROM orders'])(
    'over a table without rows or known columns, "%s" asks for their types',
    async (text) => {
      expect(await failureOf(query(text, { orders: [] }))).toMatch(/the table orders has no rows.*the option types/);
      expect(await query('SELECT count(*) n FROM orders', { orders: [] })).toEqual([{ n: 0 }]);
    },
  );

  it('a table may be larger than the memory of DuckDB', async () => {
    const t = Array.from({ length: 100_000 }, (_, n) => ({ text: String(n).padEnd(1_000, '.') }));
    expect(await query('SELECT sum(length(text)) n FROM t', { t }, { limits: { memoryMb: 300 } })).toEqual([
      { n: 1e8 },
    ]);
  });
});
