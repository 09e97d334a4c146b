import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { where } from '@synod/harness';
import { connect } from '@synod/sdk';
import { Place } from './test-cluster';

const hasDuckDb = (process.env['NODE_PATH'] ?? '')
  .split(path.delimiter)
  .some((folder) => folder !== '' && existsSync(path.join(folder, '@duckdb/node-api')));

where(hasDuckDb, '@duckdb/node-api in NODE_PATH', 'the types of a table on a cluster', () => {
  let place: Place;

  const pathOf = (name: string): string => path.join(place.folder, name);
  const written = (folder: string): string => readFileSync(pathOf(`${folder}/part-00000.jsonl`), 'utf8');

  async function run(body: string, ...flags: string[]): Promise<void> {
    const source = `import { definePipeline } from 'synod/jobs';
      export default definePipeline(({ read, sql }) => { ${body} });`;
    writeFileSync(pathOf('pipeline.js'), source);
    const { code, err } = await place.synod(['mr', 'run', 'pipeline.js', ...flags], { cwd: place.folder });
    expect(code === 0 ? '' : err).toBe('');
  }

  beforeAll(async () => {
    place = await Place.find();
    await place.start(['--single']);
    // Only the last split has a fraction, and a code with a leading zero.
    const rows = Array.from({ length: 150_000 }, (_, id) => `${id},5,10115\n`);
    writeFileSync(pathOf('sales.csv'), `id,price,zip\n${rows.join('')}150000,0.25,01067\n`);
  });

  afterAll(() => place.remove());

  it('they follow from all splits, and pass stages with and without rows', async () => {
    await run(
      `const first = read({ files: 'sales.csv' }).filter((row) => row.id === '1').distinct();
      const nothing = sql({ first }, 'SELECT price, today() AS sold FROM first WHERE false').distinct();
      const query = 'SELECT price, zip, (SELECT count(year(sold)) FROM nothing) AS others FROM first';
      sql({ first, nothing }, query).write({ folder: 'passed' });`,
      ...['--split-size', '1MiB', '--reducers', '3'],
    );
    expect(written('passed')).toBe('{"price":5.00,"zip":"10115","others":0}\n');
  });

  it('an order of numbers as text fails with several reduce tasks, and writes nothing', async () => {
    const last = (types: string): string =>
      `read({ files: 'sales.csv', ${types} }).groupBy((row) => row.zip).aggregate(({ max }) => ({ id: max((row) => row.id) }))
        .filter((row) => row.key === '10115').write({ folder: 'last' });`;
    const flags = ['--split-size', '1MiB', '--reducers', '3'];
    await expect(run(last(''), ...flags)).rejects.toThrow('max for the field id would order numbers as text');
    expect(existsSync(pathOf('last'))).toBe(false);
    await run(last("types: { id: 'integer' }"), '--split-size', '1MiB', '--reducers', '1');
    expect(written('last')).toBe('{"key":"10115","id":149999}\n');
  });

  it('an output without rows has them, and an empty collection gets them by a declaration', async () => {
    const synod = await connect({ endpoints: [place.endpoint] });
    await synod.collection('orders', { key: ['id'] });
    await synod.close();
    await run(`const orders = read({ collection: 'orders', types: { placed: 'timestamp' } });
      sql({ orders }, 'SELECT placed::DATE AS sold FROM orders').write({ folder: 'days' });`);
    await run(`const tables = { sales: read({ files: 'sales.csv' }), days: read({ files: 'days' }) };
      sql(tables, 'SELECT max(year(sold)) AS latest FROM sales, days').write({ folder: 'years' });`);
    expect(written('years')).toBe('{"latest":null}\n');
  });
});
