import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, processesNaming, succeeds, where } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const hasDuckDb = (process.env['NODE_PATH'] ?? '')
  .split(path.delimiter)
  .some((folder) => folder !== '' && existsSync(path.join(folder, '@duckdb/node-api')));
const ENDLESS = 'SELECT sum(hash(n)) AS total FROM range(1e15::BIGINT) t(n)';

let place: Place;

const pathOf = (name: string): string => path.join(place.folder, name);
const sql = (...args: string[]) => place.synod(['sql', ...args], { cwd: place.folder });

async function printed(...args: string[]): Promise<string> {
  const { code, out, err } = await sql(...args);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return out.toString();
}

/** Runs a pipeline with `synod mr run`. */
function run(options: string, body: string, ...flags: string[]) {
  const source = `import { definePipeline } from 'synod/jobs';
    export default definePipeline({ ${options} }, ({ read, sql }) => { ${body} });`;
  writeFileSync(pathOf('pipeline.ts'), source);
  return place.synod(['mr', 'run', 'pipeline.ts', ...flags], { cwd: place.folder });
}

async function start(env: Record<string, string> = {}): Promise<void> {
  place = await Place.find();
  await place.start(['--single', '--shards=16'], { env });
  writeFileSync(pathOf('cities.csv'), 'id,city,zip\n1,Oslo,0150\n2,"Lima, Peru",15001\n');
}

describe('workers without DuckDB', () => {
  beforeAll(() => start({ NODE_PATH: '' }));
  afterAll(() => place.remove());

  it('a query fails, and says what to install', async () => {
    const { code, err } = await sql('FROM c', '--table', 'c=cities.csv');
    expect(code).toBe(1);
    expect(err).toMatch(/npm install @duckdb\/node-api@\S+" where synod is installed, on every worker/);
  });
});

where(hasDuckDb, '@duckdb/node-api in NODE_PATH', 'SQL on a cluster', () => {
  let synod: Synod;

  beforeAll(async () => {
    await start();
    synod = await connect({ endpoints: [place.endpoint], namespace: 'shop' });
    const orders = await synod.collection<{ id: number; city: number; cents: bigint; paid: Date }>('orders', {
      key: ['id'],
    });
    for (const id of [1, 2, 3])
      await orders.insert({ id, city: 1 + (id % 2), cents: 2n ** 60n + BigInt(id), paid: new Date(id * 86_400_000) });
  });

  afterEach(async () => {
    expect(await synod.kv.entries('synod-sql/').toArray()).toEqual([]);
  });

  afterAll(async () => {
    await synod.close();
    await place.remove();
  });

  const SHOP = ['--namespace', 'shop', '--table', 'orders', '--table', 'c=cities.csv'];

  it('a query joins a collection of a namespace with CSV, and prints exact rows in its order', async () => {
    const query = `SELECT c.city, zip, sum(cents) AS cents, max(paid) AS last FROM orders JOIN c ON orders.city = c.id
      WHERE paid >= $since AND c.id < $below GROUP BY ALL ORDER BY 1 DESC`;
    const args = [query, ...SHOP, '--param', 'since=1970-01-02', '--param', 'below=2.5'];
    expect(await printed(...args)).toBe(
      'city        zip    cents                last\n' +
        'Oslo        0150   1152921504606846978  1970-01-03T00:00:00.000Z\n' +
        'Lima, Peru  15001  2305843009213693956  1970-01-04T00:00:00.000Z\n',
    );
    mkdirSync(pathOf('via'));
    expect((await printed(...args, '--json', '--via', 'via')).split('\n')[0]).toBe(
      '{"city":"Oslo","zip":"0150","cents":1152921504606846978,"last":"1970-01-03T00:00:00.000Z"}',
    );
    expect(readdirSync(pathOf('via'))).toEqual([]);
  });

  it('thousands of rows keep their order on the way through the store', async () => {
    const numbers = Array.from({ length: 3_000 }, (_, n) => 2_999 - n);
    expect(await printed('FROM range(3000) t(n) ORDER BY n DESC', ...SHOP, '--csv')).toBe(`n\n${numbers.join('\n')}\n`);
  });

  it('decimals, days and times are printed with all their digits', async () => {
    const query = `SELECT 1.10 AS price, 12345678901234567890.10 AS wide, DATE '2026-01-31' AS day,
      TIMESTAMP '2026-01-31 12:00' AS local, TIMESTAMP_NS '2026-01-31 12:00:00.123456789' AS fine,
      TIMESTAMPTZ '2026-01-31 12:00:00.000001+01' AS instant, TIME '12:30' AS clock, [0.50] AS list, 'a'::BLOB AS bytes`;
    const cells =
      '1.10,12345678901234567890.10,2026-01-31,2026-01-31T12:00:00.000,2026-01-31T12:00:00.123456789,2026-01-31T11:00:00.000001Z,12:30:00,[0.50],YQ==';
    expect((await printed(query, ...SHOP, '--csv')).split('\n')[1]).toBe(cells);
    expect(await printed(query, ...SHOP, '--json', '--via', '.')).toContain(
      '{"price":1.10,"wide":12345678901234567890.10,"day":"2026-01-31","local":"2026-01-31T12:00:00.000",',
    );
  });

  it('columns keep their order and their header, even without rows', async () => {
    const query = 'SELECT city, 1 AS "2026", 2 AS "2025" FROM c WHERE id = $id';
    expect(await printed(query, ...SHOP, '--param', 'id=1')).toBe('city  2026  2025\nOslo  1     2\n');
    expect(await printed(query, ...SHOP, '--param', 'id=0')).toBe('city  2026  2025\n');
    expect(await printed(query, ...SHOP, '--param', 'id=0', '--csv', '--via', '.')).toBe('city,"2026","2025"\n');
  });

  it('a parameter with a fraction is exact', async () => {
    const query = 'SELECT 3 * $rate AS product, 0.10000000000000000001 > $rate AS above, $wide + 0.01 AS wide';
    const values = ['--param', 'rate=0.1', '--param', 'wide=1234567890123456.78'];
    expect(await printed(query, ...SHOP, ...values, '--csv')).toBe(
      'product,above,wide\n0.3,true,1234567890123456.79\n',
    );
  });

  it('--read takes the options of a pipeline, for each table', async () => {
    for (const [year, text] of [
      [2025, 'Export\n1|Bern|9\n'],
      [2026, 'Export\n7| Köln |19.9\n'],
    ] as const) {
      mkdirSync(pathOf(`lake/year=${year}`), { recursive: true });
      writeFileSync(pathOf(`lake/year=${year}/rows.txt`), Buffer.from(text, 'latin1'));
    }
    const reading = {
      ...{ format: 'csv', delimiter: '|', encoding: 'windows-1252', skipLines: 1, header: ['id', 'city', 'price'] },
      ...{ quotes: 'none', trim: true, where: { year: 2026 }, optionalColumns: ['tip'] },
      columns: { city: 'string', price: 'decimal(9,2)', tip: 'integer?' },
    };
    const query = 'SELECT t.*, typeof(c.id) AS type FROM t, c LIMIT 1';
    const flags = [
      '--table',
      't=lake',
      '--read',
      `t=${JSON.stringify(reading)}`,
      '--read',
      'c={"types":{"id":"string"}}',
    ];
    expect(await printed(query, ...SHOP, ...flags, '--csv')).toBe('city,price,tip,type\nKöln,19.90,,VARCHAR\n');
    expect(await sql('FROM c', ...SHOP, '--read', 'c={"delimeter":";"}')).toMatchObject({
      code: 1,
      err: expect.stringContaining('delimeter') as unknown,
    });
  });

  it.each(['csv', 'parquet', 'jsonl'])(
    'a result goes into partitions of %s, and a second one replaces it',
    async (format) => {
      const query =
        "SELECT id, city, id * 1.10 AS price, DATE '2026-01-31' AS day, '+47' AS code FROM c WHERE id <= $last";
      const flags = [...SHOP, '--output', format, '--format', format, '--partition-by', 'id'];
      const partitions = (): string[] => readdirSync(pathOf(format)).filter((name) => name.startsWith('id='));
      await printed(query, ...flags, '--param', 'last=2');
      expect(partitions()).toEqual(['id=1', 'id=2']);
      expect((await sql(query, ...flags, '--param', 'last=1')).err).toContain('--replace');
      await printed(query, ...flags, '--param', 'last=1', '--replace');
      expect(partitions()).toEqual(['id=1']);
      expect(readdirSync(pathOf(`${format}/id=1`))).toEqual([expect.stringMatching(`\\.${format}$`)]);
      expect(
        await printed(
          'SELECT id, city, price, day, year(day) AS year, code FROM t',
          '--table',
          `t=${format}`,
          '--json',
        ),
      ).toBe('{"id":1,"city":"Oslo","price":1.10,"day":"2026-01-31","year":2026,"code":"+47"}\n');
    },
  );

  it('a folder of CSV has its header without rows, and escapes formulas unless it should not', async () => {
    const written = async (folder: string, query: string, ...flags: string[]): Promise<string> => {
      await printed(query, ...SHOP, '--output', folder, '--format', 'csv', ...flags);
      return readFileSync(pathOf(`${folder}/part-00000.csv`), 'utf8');
    };
    expect(await written('none', 'SELECT city, zip FROM c WHERE false')).toBe('city,zip\n');
    expect(await written('escaped', "SELECT '=1' AS f")).toBe("f\n'=1\n");
    expect(await written('plain', "SELECT '=1' AS f", '--no-escape-formulas')).toBe('f\n=1\n');
  });

  it('--replace leaves no old record in a collection', async () => {
    const latest = await synod.collection('latest', { key: ['id'] });
    await latest.insert({ id: 9 });
    await printed('SELECT id FROM c WHERE id = 1', ...SHOP, '--output', 'collection:latest', '--replace');
    expect(await latest.find({}).toArray()).toEqual([{ id: 1 }]);
  });

  it('a result becomes records with their types, or a folder', async () => {
    const copies = await synod.collection('copies', { key: ['id'] });
    await printed('FROM orders WHERE id = 1', ...SHOP, '--output', 'collection:copies');
    expect(await copies.get({ id: 1 })).toEqual({ id: 1, city: 2, cents: 2n ** 60n + 1n, paid: new Date(86_400_000) });
    const again = ['FROM orders WHERE id = 1', ...SHOP, '--output', 'collection:copies'] as const;
    expect(await sql(...again)).toMatchObject({
      code: 1,
      err: expect.stringContaining('already has records') as unknown,
    });
    await printed(...again, '--merge');
    await printed('SELECT zip FROM c ORDER BY 1', ...SHOP, '--output', 'zips');
    expect(readFileSync(pathOf('zips/part-00000.jsonl'), 'utf8')).toBe('{"zip":"0150"}\n{"zip":"15001"}\n');
  });

  it('a result does not store a record a second time, under the number of its bigint key', async () => {
    const stock = await synod.collection('stock', { key: ['id'] });
    await stock.insert({ id: 5n, count: 1 });
    const flags = ['--namespace', 'shop', '--table', 'stock', '--output', 'collection:stock'];
    const refused = await sql('SELECT id, count + 1 AS count FROM stock', ...flags);
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('cast it to BIGNUM') as unknown });
    await printed('SELECT id::BIGNUM AS id, count + 1 AS count FROM stock', ...flags);
    expect(await stock.find({}).toArray()).toEqual([{ id: 5n, count: 2 }]);
    const keys = 'SELECT id::BIGNUM AS id FROM stock';
    expect((await sql(keys, ...flags)).err).toContain('would erase its field "count"');
    await printed(keys, ...flags, '--drop-fields');
    expect(await stock.find({}).toArray()).toEqual([{ id: 5n }]);
  });

  it("--raw writes rows that do not fit a collection's shape, or lack its derived fields", async () => {
    const shape = { type: 'object', properties: { city: { type: 'integer' } } };
    const shaped = await synod.collection('shaped', { key: ['id'], shape });
    const derived = await synod.collection('derived', { key: ['id'], derive: () => ({}) });
    for (const [collection, name, refusal] of [
      [shaped, 'shaped', '"city" is a text'],
      [derived, 'derived', 'derived fields'],
    ] as const) {
      const args = ['SELECT id, city FROM c WHERE id = 1', ...SHOP, '--output', `collection:${name}`];
      expect((await sql(...args)).err).toContain(refusal);
      await printed(...args, '--raw');
      expect(await collection.find({}).toArray()).toEqual([{ id: 1, city: 'Oslo' }]);
    }
  });

  it('a bad record counts once, although two tables and a second stage read it', async () => {
    writeFileSync(pathOf('ids.csv'), 'id,name\n1,a\nx,b\n3,c\n');
    const body = `const ids = read({ files: 'ids.csv', columns: { id: 'integer' } });
      sql({ a: ids, b: ids }, 'SELECT count(*) AS n FROM a JOIN b USING (id)').write({ folder: 'joined' });
      read({ files: 'id?.csv', columns: { id: 'number' } }).write({ folder: 'ids' });`;
    const { out } = await run("onError: 'skip', maxSkipped: 1", body, '--json');
    const { jobId, skipped } = JSON.parse(out.toString()) as { jobId: string; skipped: number };
    expect(skipped).toBe(1);
    expect((await place.synod(['mr', 'skipped', jobId])).out.toString()).toMatch(/^.*ids\.csv.*\n$/);
    expect(readFileSync(pathOf('joined/part-00000.jsonl'), 'utf8')).toBe('{"n":2}\n');
  });

  it('a query in a full namespace says that its rows need another way', async () => {
    await using attic = await connect({ endpoints: [place.endpoint], namespace: 'attic' });
    await attic.kv.put('lamp', 'old'.repeat(1_000));
    expect(await place.synod(['namespace', 'quota', 'attic', '--size', '1kB'])).toMatchObject({ code: 0 });
    await eventually('the refusal', async () => !(await succeeds(attic.kv.put('probe', ''))));
    const args = ['SELECT count(*) AS n FROM c', '--table', 'c=cities.csv', '--namespace', 'attic'];
    expect((await sql(...args)).err).toMatch(/used up its quota.*the place of --via/);
    expect(await printed(...args, '--via', '.')).toBe('n\n2\n');
  });

  it('DuckDB reads each row of a divided Parquet file once, beside another format', async () => {
    const write = `sql({ c: read({ files: 'cities.csv' }) }, 'SELECT n, md5(n::VARCHAR) AS text FROM range(300000) t(n)')
      .write({ folder: 'many', format: 'parquet', columns: { n: 'integer', text: 'string' } });`;
    expect(await run('', write)).toMatchObject({ code: 0 });
    writeFileSync(pathOf('many/rest.jsonl'), '{"n":300000}\n');
    const body = `sql({ t: read({ files: ['many/*.parquet', 'many/*.jsonl'] }) }, 'SELECT count(*) AS count, sum(n) AS sum FROM t')
      .write({ folder: 'counted' });`;
    const { output } = await run('', body, '--split-size', '1MiB', '--json');
    expect(output).toContain('"map-input-records":1,');
    expect(readFileSync(pathOf('counted/part-00000.jsonl'), 'utf8')).toBe('{"count":300001,"sum":45000150000}\n');
  });

  it("a wrong query fails with DuckDB's message, even if bad rows may be skipped", async () => {
    const body = `sql({ c: read({ files: 'cities.csv' }) }, 'SELECT city::INT FROM c').write({ folder: 'never' });`;
    const { code, err } = await run("onError: 'skip'", body);
    expect(code).toBe(1);
    expect(err).toContain('the query failed: Conversion Error: Could not convert string');
    expect(existsSync(pathOf('never'))).toBe(false);
  });

  it('a long query is no hang, but limits.taskSeconds ends it', async () => {
    const body = `sql({ c: read({ files: 'cities.csv' }) }, '${ENDLESS}').write({ folder: 'never' });`;
    const { err } = await run('limits: { recordSeconds: 1, taskSeconds: 3 }', body);
    expect(err).toContain('the task took more than 3 s');
  });

  it('Ctrl-C cancels a running query, and its files go', async () => {
    const query = `${ENDLESS} -- ${place.folder}`;
    const running = sql(query, ...SHOP);
    const hasDatabase = (): boolean => {
      try {
        return readdirSync(place.data, { recursive: true, encoding: 'utf8' }).some((name) => name.endsWith('.sql'));
      } catch (error) {
        // The cluster has removed a folder during the walk.
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return hasDatabase();
        throw error;
      }
    };
    await eventually('a database', hasDatabase);
    for (const pid of processesNaming(query)) process.kill(pid, 'SIGINT');
    expect(await running).toMatchObject({ code: 1, err: 'error: cancelled by a client\n' });
    await eventually('the removal of the database', () => !hasDatabase());
  });
});
