// Tables that a cluster writes, on a disk and in S3: the columns of a query, partitions from many tasks, and a second run.
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { S3Server, where, whereInstalled } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place, type Up } from './test-cluster';

const hasDuckDb = (process.env['NODE_PATH'] ?? '')
  .split(path.delimiter)
  .some((folder) => folder !== '' && existsSync(path.join(folder, '@duckdb/node-api')));
const SHAPE = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '2'];
const ORDERS = 3_000;

// The second consumer gives each write a stage of its own, in which several tasks need the query's columns.
const REPORT = `import { definePipeline } from 'synod/jobs';
export default definePipeline({ params: { input: '', output: '', shops: 0 } }, ({ read, sql, params }) => {
  const orders = read({ files: params.input, columns: { id: 'integer', shop: 'string?', price: 'decimal(9,2)' } });
  const rows = sql({ orders }, 'SELECT * FROM orders WHERE id % 3 < $shops', { shops: params.shops });
  rows.write({ folder: params.output + '/csv', format: 'csv', partitionBy: ['shop'], replace: true });
  rows.write({ folder: params.output + '/parquet', format: 'parquet', partitionBy: ['shop'], replace: true });
});`;

const TOTALS = `import { definePipeline } from 'synod/jobs';
export default definePipeline({ params: { output: '' } }, ({ read, params }) => {
  read({ files: params.output + '/csv' })
    .union(read({ files: params.output + '/parquet' }))
    .groupBy((order) => order.shop)
    .aggregate(({ sum }) => ({ total: sum((order) => order.price) }))
    .write({ folder: params.output + '/totals', replace: true });
});`;

function declareTests(startServer?: () => Promise<S3Server>): void {
  let server: S3Server | undefined;
  let place: Place;
  let up: Up;
  let synod: Synod;
  const at = (name: string): string => path.join(place.folder, name);

  beforeAll(async () => {
    [server, place] = await Promise.all([startServer?.(), Place.find()]);
    Object.assign(process.env, server?.env);
    const inS3 = ['--job-folders', `s3://shop,${place.folder}`, '--scratch', 's3://shop/scratch'];
    up = place.up([...SHAPE, ...(server === undefined ? [] : inS3)], { env: server?.env ?? {} });
    const lines = Array.from({ length: ORDERS }, (_, id) => `${id},${['+47', '../a b', ''][id % 3]},0.10\n`);
    writeFileSync(at('orders.csv'), `id,shop,price\n${lines.join('')}`);
    writeFileSync(at('report.mjs'), REPORT);
    writeFileSync(at('totals.mjs'), TOTALS);
    await up.ready();
    synod = await connect({ endpoints: [place.endpoint] });
  });

  afterAll(async () => {
    await synod.close();
    up.kill('SIGTERM');
    await up.ended();
    await Promise.all([server?.remove(), place.remove()]);
  });

  /** Writes the report for some shops, and returns the files of its CSV and the totals that the next pipeline reads from it. */
  async function run(shops: number): Promise<{ files: Map<string, string>; totals: string }> {
    const output = server === undefined ? at('out') : 's3://shop/out';
    const params = { input: at('orders.csv'), output, shops };
    const report = await synod.jobs.run(at('report.mjs'), { params, splitBytes: 40_000 });
    await report.done();
    const files = new Map<string, string>();
    for (const file of await report.results({ stage: '2-write' })) files.set(file.name, await text(file.stream()));
    const next = await synod.jobs.run(at('totals.mjs'), { params: { output }, reducers: 1 });
    await next.done();
    return { files, totals: await text((await next.results())[0]!.stream()) };
  }

  it('each run replaces the partitions of the last, and an empty result keeps its header', async () => {
    const all = await run(3);
    const folders = [...all.files.keys()].map((name) => path.dirname(name));
    expect([...new Set(folders)]).toEqual(['shop=%2B47', 'shop=..%2Fa%20b', 'shop=__HIVE_DEFAULT_PARTITION__']);
    expect(folders.length).toBeGreaterThan(3);
    expect(all.totals).toBe(
      '{"key":null,"total":200.00}\n{"key":"+47","total":200.00}\n{"key":"../a b","total":200.00}\n',
    );
    expect((await run(1)).totals).toBe('{"key":"+47","total":200.00}\n');
    const none = await run(0);
    expect([[...none.files.values()], none.totals]).toEqual([['id,shop,price\n'], '']);
  }, 300_000);
}

where(hasDuckDb, '@duckdb/node-api in NODE_PATH', 'tables of a query', () => {
  describe('on a disk', () => declareTests());
  whereInstalled('weed', 'tables in S3', () => declareTests(() => S3Server.start(['shop'])));
});
