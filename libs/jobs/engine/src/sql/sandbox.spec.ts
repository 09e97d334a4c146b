import { once } from 'node:events';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { Progress } from '../attempt/progress';
import { Database } from './database';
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
