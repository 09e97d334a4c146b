import { failureOf, query, whereDuckDbIs } from '../testing/query-bench';

const t = [
  { id: 5n, n: 1, large: 2n ** 60n, lines: [{ count: 1, cents: 7n }] },
  { id: 2n ** 60n, n: 1, large: 2n ** 61n, lines: [] },
];
const AS_RECORDS = { writesRecords: true };

whereDuckDbIs('a result that becomes records', () => {
  it.each([
    ['SELECT id, n + 1 AS n FROM t', 'id'],
    ['SELECT sum(id) AS ID FROM t', 'ID'],
    ['SELECT * EXCLUDE (id) FROM t', 'lines[].cents'],
  ])('"%s" is refused, because it would turn bigints into numbers', async (text, place) => {
    expect(await failureOf(query(text, { t }, AS_RECORDS))).toContain(`input: ${place} has bigints in a table`);
    expect(await query(text, { t })).not.toEqual([]);
  });

  it('a column that read declares as bigint counts too', async () => {
    const declared = { declared: { id: 'bigint?' } as const, tasks: [] };
    expect(await failureOf(query('FROM declared', { declared }, AS_RECORDS))).toContain('id has bigints');
  });

  it.each(['n', '[n]', 'n::HUGEINT'])('%s is refused if it mixes numbers and bigints', async (value) => {
    const text = `SELECT ${value} AS v FROM unnest([1, 9007199254740993]) t(n)`;
    expect(await failureOf(query(text, {}, AS_RECORDS))).toMatch(/"v" .* has the integers .* to BIGNUM/);
  });

  it('a cast chooses the type, and other integers need none', async () => {
    const text = `SELECT * REPLACE (id::BIGNUM AS id, lines::STRUCT(count BIGINT, cents BIGNUM)[] AS lines) FROM t`;
    expect(await query(text, { t }, AS_RECORDS)).toEqual(t);
    expect(await query('SELECT min(id)::DOUBLE AS id FROM t', { t }, AS_RECORDS)).toEqual([{ id: 5 }]);
  });
});
