import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { definePipeline } from '../api/pipeline';
import { Progress } from '../attempt/progress';
import { runLocal } from '../local/run-local';
import { Database } from './database';
import { Statement } from './statement';
import { failureOf, folderForEachTest, query, whereDuckDbIs, writeParquet } from './testing/query-bench';

whereDuckDbIs('the sandbox of a query', () => {
  let requests = 0;
  const server = createServer((_, response) => response.end('a\n1\n')).on('connection', () => requests++);
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => once(server.close(), 'close'));
  afterEach(() => {
    expect(requests).toBe(0);
    expect(readdirSync(folder()).sort()).toEqual(['other.csv', 'other.parquet']);
  });
  const folder = folderForEachTest();
  beforeEach(async () => {
    writeFileSync(path.join(folder(), 'other.csv'), 'a\nprivate\n');
    await writeParquet(path.join(folder(), 'other.parquet'), "SELECT 'private' AS a");
  });
  const filled = (text: string): string =>
    text.replaceAll('DIR', folder()).replaceAll('URL', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);

  it.each([
    '',
    'SELECT 1; SELECT 2',
    "SELECT 1; COPY (SELECT 1) TO 'DIR/new.csv'",
    "COPY (SELECT 1) TO 'DIR/new.csv'",
    "ATTACH 'DIR/new.db'",
    "EXPORT DATABASE 'DIR/new'",
    "IMPORT DATABASE 'DIR'",
    "INSTALL httpfs FROM 'URL'",
    "LOAD 'DIR/other.csv'",
    'SET enable_external_access = true',
    'PRAGMA version',
    'CALL range(1)',
    'CREATE TABLE x AS SELECT 1',
    "EXPLAIN ANALYZE COPY (SELECT 1) TO 'DIR/new.csv'",
  ])('"%s" is not one query', async (text) => {
    expect(await failureOf(query(filled(text)))).toMatch(/^input: the query must be exactly one SELECT/);
  });

  const COPY = "COPY (SELECT 0 AS a) TO 'DIR/other.parquet' (FORMAT parquet, USE_TMP_FILE false)";

  it.each([
    'WITH c AS (WRITE) FROM c',
    'WITH unused AS MATERIALIZED (WRITE) FROM t',
    'WITH a AS (WITH c AS (WRITE) FROM c) FROM a',
    'FROM (WITH c AS (WRITE) FROM c)',
    'FROM t WHERE EXISTS (WITH c AS (WRITE) FROM c)',
    'FROM t, LATERAL (WITH c AS (WRITE) FROM c)',
    'SELECT 1 UNION ALL (WITH c AS (WRITE) SELECT 1 FROM c)',
    'FROM t LIMIT (WITH c AS (WRITE) SELECT 1 FROM c)',
    'FROM range((WITH c AS (WRITE) SELECT 1 FROM c))',
    'VALUES ((WITH c AS (WRITE) SELECT 1 FROM c))',
    'SELECT list_transform([1], lambda x: (WITH c AS (WRITE) SELECT 1 FROM c))',
    'DESCRIBE WITH c AS (WRITE) FROM c',
    'SUMMARIZE WITH c AS (WRITE) FROM c',
    'PIVOT (WITH c AS (WRITE) FROM c) ON a IN (1) USING count(*)',
  ])('"%s" is refused, and the input stays as it is', async (template) => {
    const files = filled('DIR/other.parquet');
    const before = readFileSync(files);
    for (const write of [
      COPY,
      "INSERT INTO t VALUES ('x') RETURNING *",
      "UPDATE t SET a = 'x' RETURNING *",
      'DELETE FROM t RETURNING *',
    ]) {
      const text = filled(template.replace('WRITE', write));
      const pipeline = definePipeline(({ read, sql }) => sql({ t: read({ files }) }, text).write({ collection: 'c' }));
      await expect(runLocal(pipeline)).rejects.toThrow(`may only read, so it cannot contain ${write.split(' ')[0]};`);
    }
    expect(readFileSync(files)).toEqual(before);
  });

  it('MERGE inside WITH is refused', async () => {
    const text = 'WITH c AS (MERGE INTO t USING t u ON t.a = u.a WHEN MATCHED THEN DELETE RETURNING *) FROM c';
    expect(await failureOf(query(text, { t: [{ a: 1 }] }))).toMatch(/^input: .*A CTE body must be a SELECT/);
  });

  it.each([
    [{ type: 'MERGE_QUERY_NODE' }, 'cannot contain MERGE;'],
    [{ type: 'SELECT_NODE', from_table: { type: 'NEW_TABLE' } }, 'cannot contain NEW_TABLE;'],
    [{ type: 'SELECT_NODE', modifiers: [{ type: 'INTO_MODIFIER' }] }, 'cannot contain INTO_MODIFIER;'],
    [{ type: 'SELECT_NODE', select_list: [{ class: 'NEW', type: 'FUNCTION' }] }, 'cannot contain NEW;'],
    [undefined, 'exactly one SELECT'],
  ])('the tree %j of a later DuckDB is refused', async (node, message) => {
    const later = { run: () => Promise.resolve([[JSON.stringify({ statements: [{ node }] })]]) };
    await expect(Statement.parse(later as unknown as Database, 'SELECT 1')).rejects.toThrow(message);
  });

  it.each([
    'WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r WHERE n < 3) FROM r',
    'WITH RECURSIVE r(k, n) USING KEY (k) AS (SELECT 1, 1 UNION ALL SELECT k, n + 1 FROM r WHERE n < 3) FROM r',
    'WITH m AS MATERIALIZED (FROM t), n AS NOT MATERIALIZED (FROM m) FROM n',
    'SELECT rank() OVER w AS r, lag(a IGNORE NULLS) OVER w AS l FROM t WINDOW w AS (ORDER BY a DESC) QUALIFY r = 1',
    'SELECT sum(a) OVER (PARTITION BY b ORDER BY a ASC NULLS FIRST ROWS 1 PRECEDING EXCLUDE TIES) AS s FROM t',
    '(FROM t UNION ALL BY NAME FROM t) INTERSECT FROM t EXCEPT ALL (FROM t LIMIT 1 OFFSET 1)',
    "VALUES (1, 'a'), (2, 'b')",
    "PIVOT t ON b IN ('x', 'y' AS other) USING sum(a)",
    "FROM t PIVOT (sum(a) FOR b IN ('x', 'y'))",
    'FROM t PIVOT (count(*) FOR a IN (1.5, 2))',
    'UNPIVOT t ON a INTO NAME n VALUE v',
    'FROM t UNPIVOT INCLUDE NULLS (v FOR n IN (a))',
    'SELECT t.a FROM t ASOF JOIN t u ON t.a >= u.a',
    'SELECT t.a FROM t POSITIONAL JOIN t u SEMI JOIN t v ON t.a = v.a',
    'FROM t NATURAL FULL JOIN t u',
    'FROM t, LATERAL (SELECT a + 1 AS c), unnest([1, 2]) WITH ORDINALITY',
    'FROM t USING SAMPLE 100 PERCENT (bernoulli, 1)',
    'FROM t TABLESAMPLE reservoir(1 ROWS) REPEATABLE (1)',
    'SELECT DISTINCT ON (b) * FROM t ORDER BY ALL LIMIT 100%',
    'SELECT b, grouping(b) AS g, list(a ORDER BY a) FILTER (a > 1) AS l FROM t GROUP BY ROLLUP (b) HAVING count(*) > 0',
    'SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY a) AS m FROM t',
    "SELECT * EXCLUDE (b) REPLACE (#1 + 1 AS a), COLUMNS('b') FROM t",
    "SELECT [x * 2 FOR x IN [1, 2][1:2] IF x > 1] AS l, {k: 1}.k AS k, MAP {'a': 1} AS m, '[1]'::JSON ->> 0 AS j",
    "SELECT CASE WHEN a BETWEEN 1 AND 2 OR b LIKE 'x%' THEN 1 END AS c, b COLLATE nocase IN ('X') AS i FROM t",
    'FROM t WHERE a >= ALL (SELECT a FROM t) AND NOT EXISTS (FROM t u WHERE u.a > t.a) AND b IS NOT NULL',
    "SELECT extract(year FROM DATE '2026-01-31' + INTERVAL 1 DAY) AS y, TRY_CAST(1e3 AS DECIMAL(9, 2)) AS d",
    "SELECT NULL::STRUCT(a DECIMAL(4, 2)[], b ENUM('x')) AS s, try(1) AS t, x'ff' AS x, TIMESTAMPTZ '2026-01-31' AT TIME ZONE 'UTC' AS z",
    'DESCRIBE t',
    'SUMMARIZE t',
    'SHOW TABLES',
  ])('"%s" only reads, and runs', async (text) => {
    const t = [
      { a: 1, b: 'x' },
      { a: 2, b: 'y' },
    ];
    expect(await query(text, { t })).not.toEqual([]);
  });

  it('text after a NUL is not ignored', async () => {
    expect(await failureOf(query('SELECT 1\0 WHERE false'))).toContain('contains NUL');
  });

  it.each([
    "FROM read_csv('DIR/other.csv')",
    "FROM read_csv('URL/a.csv')",
    "SELECT (SELECT content FROM system.main.READ_TEXT('DIR/other.csv'))",
    "WITH g AS (FROM glob('DIR/*')) FROM g",
    "DESCRIBE FROM read_parquet('DIR/other.parquet')",
    "FROM enable_logging(storage = 'file', storage_path = 'DIR/log')",
    "FROM range(1), enable_profiling(save_location = 'DIR/new.json')",
    "FROM query('SELECT 1')",
    "SELECT json_serialize_plan('SELECT 1')",
  ])('"%s" calls a function that is not allowed', async (text) => {
    expect(await failureOf(query(filled(text)))).toMatch(/^input: a query may not call/);
  });

  it.each([
    ["FROM 'DIR/other.csv'", 'Permission Error'],
    ["FROM 'DIR/other.parquet'", 'Permission Error'],
    ["FROM 'DIR/*.csv'", 'Permission Error'],
    ["FROM 'URL/a.csv'", 'Permission Error'],
    ["SELECT getenv('PATH')", 'getenv does not exist'],
    ["SELECT excel_text(1, '0')", 'exists in the excel extension'],
  ])('"%s" reaches nothing', async (text, message) => {
    expect(await failureOf(query(filled(text)))).toMatch(new RegExp(`^input: .*${message}`));
  });

  it('a locked database refuses by itself what the check of the statement refuses', async () => {
    const scratch = path.join(folder(), 'scratch');
    const database = await Database.open({
      folder: scratch,
      fileSystem: localFiles,
      limits: {},
      progress: new Progress(() => undefined),
    });
    try {
      const link = database.pathOf('link.parquet');
      symlinkSync(path.join(folder(), 'other.parquet'), link);
      mkdirSync(database.pathOf('spill'));
      database.allow(link, 'other.parquet');
      expect(await database.run(filled("FROM read_csv('DIR/other.csv')"))).toEqual([['private']]);
      await database.lock();
      expect(await database.run(`FROM '${link}'`)).toEqual([['private']]);
      for (const text of [
        "FROM read_csv('DIR/other.csv')",
        "FROM read_text('DIR/scratch/spill/../../other.csv')",
        "FROM glob('DIR/*')",
        "FROM read_csv('URL/a.csv')",
        "COPY (SELECT 1) TO 'DIR/new.csv'",
        "ATTACH 'DIR/new.db'",
        "INSTALL httpfs FROM 'URL'",
        "LOAD 'DIR/other.csv'",
        'SET enable_external_access = true',
        "SET memory_limit = '1TB'",
      ])
        expect(await failureOf(database.run(filled(text)))).toMatch(/Permission Error|configuration has been locked/);
    } finally {
      database.close();
    }
  });
});
