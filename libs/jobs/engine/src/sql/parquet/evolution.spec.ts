import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { folderForEachTest, whereDuckDbIs, writeParquet } from '../testing/query-bench';
import { answerOf } from './testing/ways';

whereDuckDbIs('files whose schemas differ', () => {
  const folder = folderForEachTest();

  async function writeFiles(...selects: string[]): Promise<void> {
    for (const [id, select] of selects.entries())
      await writeParquet(path.join(folder(), `${id}.parquet`), `SELECT ${id} id, ${select}`);
  }

  const over = async (query: string, input: object = {}, way: 'direct' | 'filter' = 'direct'): Promise<unknown[]> =>
    (await answerOf(way, { files: folder(), ...input }, query)).rows;

  it.each<[old: string, next: string, values: [unknown, unknown]]>([
    ['1::INTEGER', '9007199254740993', [1, 9007199254740993n]],
    ['-1::TINYINT', '18446744073709551615::UBIGINT', [-1, 18446744073709551615n]],
    ['0.5::FLOAT', '0.1::DOUBLE', [0.5, 0.1]],
    ['16777217', '0.5::FLOAT', [16777217, 0.5]],
    ['999.99::DECIMAL(5,2)', '0.001::DECIMAL(5,3)', ['decimal 999.99', 'decimal 0.001']],
    ['1.01::DECIMAL(38,2)', '1.005::DECIMAL(38,3)', ['decimal 1.01', 'decimal 1.005']],
    ['7', '1.5::DECIMAL(4,1)', ['decimal 7', 'decimal 1.5']],
    [
      "TIMESTAMP_MS '2026-01-02 03:04:05.678'",
      "TIMESTAMP_NS '2026-01-02 03:04:05.000000001'",
      ['2026-01-02T03:04:05.678', '2026-01-02T03:04:05.000000001'],
    ],
    [
      "TIMESTAMPTZ '2026-01-02 00:00:00Z'",
      "TIMESTAMPTZ_NS '2026-01-02 00:00:00.000000001Z'",
      ['2026-01-02T00:00:00.000Z', '2026-01-02T00:00:00.000000001Z'],
    ],
    [
      "{a: 1, b: 'x'}",
      "{c: true, b: 'y'}",
      [
        { a: 1, b: 'x', c: null },
        { a: null, b: 'y', c: true },
      ],
    ],
    [
      '{a: 1, b: 2}',
      '{b: 3, a: 4}',
      [
        { a: 1, b: 2 },
        { a: 4, b: 3 },
      ],
    ],
    [
      '{a: 1}',
      '{b: 2}',
      [
        { a: 1, b: null },
        { a: null, b: 2 },
      ],
    ],
    ['[{a: 1}, NULL]', '[{a: 2.5::DOUBLE, b: [1]}]', [[{ a: 1, b: null }, null], [{ a: 2.5, b: [1] }]]],
    ["MAP {'k': [{a: 1}]}", "MAP {'l': [{b: 2}]}", [{ k: [{ a: 1, b: null }] }, { l: [{ a: null, b: 2 }] }]],
  ])('unite %s and %s, also behind a filter', async (old, next, values) => {
    await writeFiles(`${old} x`, `${next} x`);
    const expected = values.map((x) => ({ x }));
    expect(await over('SELECT x FROM t ORDER BY id')).toEqual(expected);
    expect(await over('SELECT x FROM t ORDER BY id', {}, 'filter')).toEqual(expected);
  });

  it.each([
    ["TIMESTAMP '2026-01-02'", "TIMESTAMPTZ '2026-01-02'", 'x is TIMESTAMP in 0.parquet, but TIMESTAMPTZ in 1.parquet'],
    ["[{a: TIMESTAMP '2026-01-02'}]", "[{a: TIMESTAMPTZ '2026-01-02'}]", 'but STRUCT("a" TIMESTAMPTZ)[] in 1.parquet'],
    ['1', "'1'", 'x is INTEGER in 0.parquet, but VARCHAR in 1.parquet'],
    ['0.1', '0.1::DOUBLE', 'but DOUBLE in 1.parquet'],
    ['{zip: 1}', '{ZIP: 1}', 'but STRUCT("ZIP" INTEGER) in 1.parquet'],
    ['[9007199254740993]', '[0.5::DOUBLE]', 'a double cannot hold its integer 9007199254740993'],
    [`${'9'.repeat(36)}::DECIMAL(38,0)`, '0.001::DECIMAL(38,3)', 'DECIMAL(38,3)'],
  ])('do not unite %s and %s, which fails only the queries that use the column', async (old, next, message) => {
    await writeFiles(`${old} x`, `${next} x`);
    await expect(over('SELECT x FROM t')).rejects.toThrow(message);
    expect(await over('SELECT sum(id) n FROM t')).toEqual([{ n: 1 }]);
  });

  it.each(['direct', 'filter'] as const)('need optionalColumns for a column that a file lacks: %s', async (way) => {
    await writeFiles('1 n', "2 n, 'x' coupon");
    await expect(over('SELECT count(coupon) FROM t', {}, way)).rejects.toThrow(/coupon .*0\.parquet.*optionalColumns/);
    expect(await over('SELECT sum(n) n FROM t', {}, way)).toEqual([{ n: 3 }]);
    expect(await over('SELECT count(coupon) n FROM t', { optionalColumns: ['coupon'] }, way)).toEqual([{ n: 1 }]);
  });

  it('a file without rows has no say', async () => {
    await writeFiles("'a' x WHERE false", '1 x, 2 y');
    expect(await over('SELECT x, y FROM t')).toEqual([{ x: 1, y: 2 }]);
  });

  it('unite with rows that Synod has read', async () => {
    await writeFiles("0.5::DOUBLE x, {city: 'Lima'} address");
    writeFileSync(path.join(folder(), '1.jsonl'), '{"id":1,"x":2,"address":{"zip":"0150"}}\n');
    expect(await over('SELECT x, address FROM t ORDER BY id')).toEqual([
      { x: 0.5, address: { city: 'Lima', zip: null } },
      { x: 2, address: { city: null, zip: '0150' } },
    ]);
  });

  it("the values of folders get their declared types from read's converter", async () => {
    const part = path.join(folder(), 'day=2026-01-02/open=yes/rate=1.50');
    mkdirSync(part, { recursive: true });
    await writeParquet(path.join(part, 'a.parquet'), 'SELECT 1 id');
    const input = { files: folder(), columns: { day: 'date', open: 'boolean', rate: 'decimal(4,2)' } };
    expect(await answerOf('direct', input, 'FROM t')).toMatchObject({
      rows: [{ day: '2026-01-02', open: true, rate: 'decimal 1.5' }],
      isDirect: true,
    });
  });
});
