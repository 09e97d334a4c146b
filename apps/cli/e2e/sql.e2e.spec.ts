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
