import type { ExecutorReport } from '../../attempt/orders';
import { Decimal } from '../../values/decimal';
import { failureOf, query, whereDuckDbIs } from '../testing/query-bench';

const { Instant, PlainDate, PlainDateTime, PlainTime } = Temporal;

whereDuckDbIs('the result of a query', () => {
  it.each<[string, unknown]>([
    ['9007199254740991', 2 ** 53 - 1],
    ['9007199254740992', 2n ** 53n],
    ['(-170141183460469231731687303715884105727)::HUGEINT', 1n - 2n ** 127n],
    ["'123456789012345678901234567890123456789012'::BIGNUM", 123456789012345678901234567890123456789012n],
    ['5::BIGINT::BIGNUM', 5n],
    ['sum(3)', 3],
    ['-0.05::DECIMAL(38, 20)', Decimal.from('-0.05000000000000000000')],
    ['1234567890123.456', Decimal.from('1234567890123.456')],
    ['5::DECIMAL(30, 0)', Decimal.from(5)],
    ["DATE '1969-12-31'", PlainDate.from('1969-12-31')],
    ["TIMESTAMP '2026-01-02 03:04:05.678'", PlainDateTime.from('2026-01-02T03:04:05.678')],
    ["TIMESTAMPTZ '2026-01-02 03:04:05+02'", Instant.from('2026-01-02T01:04:05Z')],
    ["'1969-12-31 23:59:59.999999999Z'::TIMESTAMPTZ_NS", Instant.from('1969-12-31T23:59:59.999999999Z')],
    ["TIMESTAMP '1969-12-31 23:59:59.999999'", PlainDateTime.from('1969-12-31T23:59:59.999999')],
    ["TIMESTAMP_NS '2026-01-02 03:04:05.000000001'", PlainDateTime.from('2026-01-02T03:04:05.000000001')],
    ["TIMESTAMP_S '2026-01-02 03:04:05'", PlainDateTime.from('2026-01-02T03:04:05')],
    ["TIMESTAMP_MS '2026-01-02 03:04:05.5'", PlainDateTime.from('2026-01-02T03:04:05.5')],
    ["TIME '03:04:05'", PlainTime.from('03:04:05')],
    ["'03:04:05.000000001'::TIME_NS", PlainTime.from('03:04:05.000000001')],
    // Vancouver has kept UTC-7 since March 2026.
    ["TIMESTAMPTZ '2026-11-15 07:30Z' AT TIME ZONE 'America/Vancouver'", PlainDateTime.from('2026-11-15T00:30')],
    ["MAP {DATE '2026-01-01': [1.50]}", { '2026-01-01': [Decimal.from('1.50')] }],
    ["current_setting('TimeZone')", 'UTC'],
    ["'\\x00\\xff'::BLOB", Uint8Array.of(0, 255)],
    ["[chr(65279) || 'a', 'b' || chr(0)]", ['\ufeffa', 'b\0']],
    ["'00000000-0000-0000-0000-00000000000a'::UUID", '00000000-0000-0000-0000-00000000000a'],
    ["'b'::ENUM('a', 'b')", 'b'],
    ["[{n: 1::BIGINT, day: DATE '2026-01-01'}, NULL]", [{ n: 1, day: PlainDate.from('2026-01-01') }, null]],
    ['array_value(1, 2)', [1, 2]],
    ["MAP {7: 'a'}", { 7: 'a' }],
    ['union_value(n := 2::BIGINT)', 2],
    [`'{"id": 9007199254740993}'::JSON`, { id: 9007199254740993n }],
    ['NULL', null],
    ['isinf(1e999)', true],
  ])('%s arrives exactly', async (expression, value) => {
    expect(await query(`SELECT ${expression} AS v`)).toEqual([{ v: value }]);
  });

  it.each([
    ['1 AS a, 2 AS a', '"a" of the query\'s result occurs twice'],
    ["['NaN'::DOUBLE] AS a", 'has the value NaN'],
    ['1 / 0 AS a', 'has the value Infinity'],
    ...['DATE', 'TIMESTAMP', 'TIMESTAMP_S', 'TIMESTAMP_NS', 'TIMESTAMPTZ', 'TIMESTAMPTZ_NS'].map((type) => [
      `'-infinity'::${type} AS a`,
      'is infinite.*cast it to VARCHAR',
    ]),
    ["TIME '24:00:00' AS a", 'before 24:00'],
    ['INTERVAL 1 DAY AS a WHERE false', 'has the type INTERVAL'],
    ['1::VARIANT AS a', 'has the type VARIANT'],
    ['(1, 2) AS a', 'needs names for its fields'],
    ['1 AS __proto__', 'needs another name'],
    ['{__proto__: 1} AS a', 'has a field named __proto__'],
    ['MAP {[1]: 2} AS a', 'keys cannot be text'],
  ])('SELECT %s is refused', async (list, message) => {
    expect(await failureOf(query(`SELECT ${list}`))).toMatch(new RegExp(`^input: .*${message}`));
  });

  it('rows arrive in batches, in the order of the query', async () => {
    let batches = 0;
    const rows = await query('FROM range(300000) t(n) ORDER BY n DESC;', {}, { onRows: () => batches++ });
    expect(rows).toHaveLength(300_000);
    expect(rows.every(({ n }, at) => n === 299_999 - at)).toBe(true);
    expect(batches).toBeGreaterThan(100);
  });

  it('an error after the first rows fails the query, with its message', async () => {
    let batches = 0;
    const text = "SELECT if(n = $bad, error('too late'), n) AS n FROM range(3000000) t(n); -- the end";
    const failure = await failureOf(query(text, {}, { values: { bad: 2_500_000 }, onRows: () => batches++ }));
    expect(batches).toBeGreaterThan(0);
    expect(failure).toBe('input: the query failed: Invalid Input Error: too late');
  });

  it("a wrong query fails for good, with DuckDB's message in one line", async () => {
    expect(await failureOf(query('SELEC 1'))).toBe(
      'input: the query failed: Parser Error: syntax error at or near "SELEC" LINE 1: SELEC 1',
    );
    expect(await failureOf(query('SELECT cent FROM t', { t: [{ cents: 1 }] }))).toMatch(
      /^input: the query failed: Binder Error: .*"cent" not found.*Candidate bindings: "cents"/,
    );
  });

  it('values are bound as parameters, and keep their types', async () => {
    const values = {
      text: "'; DROP TABLE t; --\0.",
      small: 7,
      large: 2 ** 40,
      huge: 2n ** 100n,
      float: 1 / 3,
      yes: true,
      none: null,
      price: Decimal.from('-0.050'),
      wide: Decimal.from(`${'9'.repeat(30)}.${'9'.repeat(8)}`),
      day: PlainDate.from('1960-01-01'),
      moment: Instant.from('1960-01-01T00:00:00.000001Z'),
      fineMoment: Instant.from('1960-01-01T00:00:00.000000001Z'),
      local: PlainDateTime.from('1960-01-01T00:00:00.000001'),
      fineLocal: PlainDateTime.from('1960-01-01T00:00:00.000000001'),
      clock: PlainTime.from('12:00'),
      fineClock: PlainTime.from('12:00:00.000000001'),
      bytes: Uint8Array.of(0, 200),
    };
    const list = Object.keys(values).map((name) => `$${name} AS "${name}"`);
    expect(await query(`SELECT ${list.join()}`, {}, { values })).toEqual([values]);
  });

  it('a Date among the values is an instant', async () => {
    const text = "SELECT ($time AT TIME ZONE 'Asia/Tokyo')::VARCHAR AS tokyo";
    expect(await query(text, {}, { values: { time: new Date(0) } })).toEqual([{ tokyo: '1970-01-01 09:00:00' }]);
  });

  it('a result without rows announces its columns, in the order of the query', async () => {
    const announce = jest.fn();
    const list = `'' AS z, 1 AS "2024", sum(1) AS total, 1.50 AS price, now() AS seen, [{'a b': today()}] AS days`;
    expect(await query(`SELECT ${list} HAVING false`, {}, { announce })).toEqual([]);
    const columns = [
      ['z', 'string', 'VARCHAR'],
      ['2024', 'integer', 'INTEGER'],
      ['total', 'integer', 'HUGEINT'],
      ['price', 'decimal(3,2)', 'DECIMAL(3,2)'],
      ['seen', 'timestamp-micros', 'TIMESTAMPTZ'],
      ['days', 'json', 'STRUCT("a b" DATE)[]', { item: { fields: [['a b', 'date']] } }],
    ];
    expect(announce.mock.calls).toEqual([
      [columns.map(([name, type, sqlType, nested]) => ({ name, type, sqlType, nested }))],
    ]);
  });

  it('a parameter without a usable value is refused', async () => {
    expect(await failureOf(query('SELECT $constructor'))).toContain('has the parameter $constructor, but no value');
    for (const a of [new Date(NaN), 2n ** 127n, Decimal.from('1e-39'), '\ud800', [1] as never])
      expect(await failureOf(query('SELECT $a', {}, { values: { a } }))).toMatch(/^input: \$a must be text/);
    const values = { a: Instant.from('2300-01-01T00:00:00.000000001Z') };
    expect(await failureOf(query('SELECT $a', {}, { values }))).toContain('round it to microseconds');
  });

  it('progress is reported while DuckDB works', async () => {
    const reports: ExecutorReport[] = [];
    await query('SELECT sleep_ms(1500) AS nothing', {}, { report: (report) => reports.push(report) });
    expect(reports.length).toBeGreaterThan(2);
  });

  it("a query spills beyond the job's memory, and fails beyond its disk", async () => {
    const text =
      'SELECT max(place) AS n FROM (SELECT row_number() OVER (ORDER BY hash(n)) place FROM range(6e6::INT) t(n))';
    expect(await query(text, {}, { limits: { memoryMb: 300 } })).toEqual([{ n: 6e6 }]);
    expect(await failureOf(query(text, {}, { limits: { memoryMb: 300, diskMb: 1 } }))).toMatch(
      /^input: .*Out of Memory.*see limits.memoryMb and limits.diskMb$/,
    );
  });
});
