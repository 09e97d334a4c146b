import { Decimal } from '../../values/decimal';
import { failureOf, query, whereDuckDbIs } from '../testing/query-bench';

const t = [{ price: Decimal.from('1.25'), rate: Decimal.from('0.1255'), n: 5 }];
const values = { fee: 0.125, 'a "b"': 0.125, whole: 2 };

async function numbersOf(text: string) {
  const rows = await query(text, { t }, { values });
  return rows.flatMap((row) => Object.values(row).map(String));
}

whereDuckDbIs('a query that combines numbers of different types', () => {
  it('is refused if a value would be rounded, with the two casts that help', async () => {
    expect(await failureOf(numbersOf("SELECT 'é', sum(price) FROM t UNION ALL SELECT 'é', rate FROM t"))).toMatch(
      /^input: the query would round "rate" from DECIMAL\(\d+,4\) to DECIMAL\(38,2\), .* cast those to DECIMAL\(38,4\), or cast this one to DECIMAL\(38,2\)/,
    );
  });

  it.each([
    'SELECT CASE WHEN count(*) > 5 THEN sum(price) ELSE 0.125 END FROM t',
    'SELECT coalesce(sum(price), $fee) FROM t WHERE false',
    'SELECT coalesce(sum(price), $"a ""b"""), round(1.5, $whole) FROM t WHERE false',
    'SELECT least(sum(price), max(rate)) FROM memory.t',
    'SELECT [sum(price), max(rate)] FROM t',
    'SELECT [sum(price)] FROM t UNION ALL SELECT [rate] FROM t',
    'SELECT {a: 1, b: sum(price)} FROM t UNION ALL SELECT {b: rate, a: 1} FROM t',
    'SELECT MAP {1: sum(price)} FROM t UNION ALL SELECT MAP {1: rate} FROM t',
    'SELECT sum(price) FROM t UNION ALL SELECT rate::DECIMAL(9,3) FROM t',
    'SELECT sum(price) FROM t UNION ALL SELECT (rate::DECIMAL(9,4))::DECIMAL(9,4) FROM t',
    'SELECT sum(price) FROM t INTERSECT SELECT 1.254',
    'SELECT list_contains([sum(price)], 1.254) FROM t',
    'UNPIVOT (SELECT sum(price) AS a, max(rate) AS b FROM t) ON a, b',
    'SELECT lag(n, 1, 0.5) OVER () FROM t',
    'WITH RECURSIVE x(a) AS (SELECT 100 UNION ALL SELECT a * 1.055 FROM x WHERE a < 115) FROM x',
    'WITH RECURSIVE x(a) AS (SELECT 100 UNION ALL SELECT a / 3 FROM x WHERE a > 5) FROM x',
  ])('"%s" is refused', async (text) => {
    expect(await failureOf(numbersOf(text))).toContain('input: the query would round');
  });

  it.each([
    ['SELECT sum(price)::DECIMAL(38,4) FROM t UNION ALL SELECT rate FROM t', ['1.2500', '0.1255']],
    ['SELECT sum(price) FROM t UNION ALL SELECT rate::DECIMAL(38,2) FROM t', ['1.25', '0.13']],
    ['SELECT sum(price) FROM t UNION ALL SELECT round(rate, 2) FROM t', ['1.25', '0.13']],
    ['SELECT price FROM t UNION ALL SELECT rate FROM t', ['1.2500', '0.1255']],
    ['SELECT coalesce(sum(price), 0.000), coalesce(sum(price), -0.120) FROM t WHERE false', ['0.00', '-0.12']],
    ['SELECT sum(price) = 1.254, sum(price) + max(rate) FROM t', ['false', '1.3755']],
    [
      'SELECT price::INT, CAST(n / 2 AS int8), TRY_CAST(rate AS numeric), rate::dec(5) FROM t',
      ['1', '2', '0.126', '0'],
    ],
    ['SELECT [rate]::DECIMAL(5,1)[], ({a: rate}::STRUCT(a INT)).a FROM t', ['0.1', '0']],
    ["SELECT DATE '2026-01-01' + INTERVAL (n / 2) DAY FROM t", ['2026-01-03T00:00:00']],
    ['FROM range(4) LIMIT (SELECT n / 5 FROM t) OFFSET 1.0', ['1']],
    ["SELECT count FROM (SUMMARIZE t) WHERE column_name = 'rate'", ['1']],
  ])('"%s" runs', async (text, expected) => {
    expect(await numbersOf(text)).toEqual(expected);
  });
});
