// CSV and JSON that many tasks read, on a disk and in S3.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { S3Server, whereInstalled } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const SHAPE = ['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '2'];
const ROWS = 3_000;

/** Starts a cluster for the tests of the current block. */
function withCluster(start: (place: Place) => Promise<unknown>) {
  let place: Place;
  let synod: Synod;
  let count = 0;
  beforeAll(async () => {
    place = await Place.find();
    await start(place);
    synod = await connect({ endpoints: [place.endpoint] });
  });
  afterAll(async () => {
    await synod.close();
    await place.remove();
  });
  const file = (name: string, content: string): string => {
    writeFileSync(path.join(place.folder, name), content);
    return path.join(place.folder, name);
  };
  const run = async (body: string, splitBytes = 2_000) => {
    const source = `import { definePipeline } from 'synod/jobs';\nexport default definePipeline(({ read }) => { ${body} });`;
    return (await synod.jobs.run(file(`steps-${count++}.mjs`, source), { splitBytes })).done();
  };
  return { file, run, stored: (key: string) => synod.kv.get(key), folder: () => place.folder };
}

/** Writes a column of which every other row is null, and counts the rows that come back unchanged. */
async function readsBack({ file, run, stored }: ReturnType<typeof withCluster>, folder: string): Promise<void> {
  await run(`read({ files: '${file('seed.jsonl', '{}')}' })
    .flatMap(() => Array.from({ length: ${ROWS} }, (_, at) => ({ '=phone': at % 2 ? '+47,1' : null })))
    .write({ folder: '${folder}', format: 'csv', delimiter: ';', columns: { '=phone': 'string' } });`);
  await run(`read({ files: '${folder}/*.csv' })
    .groupBy((row) => String(row['=phone'])).aggregate(({ count }) => ({ value: count() }))
    .write({ store: 'phones/' });`);
  expect([await stored('phones/null'), await stored('phones/+47,1')].map(Number)).toEqual([ROWS / 2, ROWS / 2]);
}

describe('files on a disk', () => {
  const cluster = withCluster((place) => place.start(SHAPE));

  it('a column of JSON that one task sees is enough, and one that none sees writes nothing', async () => {
    const lines = Array.from({ length: 500 }, (_, id) => JSON.stringify(id === 250 ? { id, refund: 5 } : { id }));
    const files = cluster.file('orders.jsonl', lines.join('\n'));
    const total = (name: string): string => `read({ files: '${files}', columns: { ${name}: 'integer?' } })
      .aggregate(({ sum }) => ({ value: sum((row) => row.${name}) }))
      .map(({ value }) => ({ key: '${name}', value })).write({ store: '${name}/' });`;
    await expect(cluster.run(total('refnud'))).rejects.toThrow('no JSON record of the input has the column "refnud"');
    expect(await cluster.stored('refnud/refnud')).toBeUndefined();
    const { counters } = await cluster.run(total('refund'));
    expect(Number(await cluster.stored('refund/refund'))).toBe(5);
    expect(Object.keys(counters).join()).not.toContain('absent');
  });

  it('an output comes back unchanged', () => readsBack(cluster, path.join(cluster.folder(), 'phones')));
});

whereInstalled('weed', 'files in S3', () => {
  let server: S3Server;
  const cluster = withCluster(async (place) => {
    server = await S3Server.start(['shop']);
    Object.assign(process.env, server.env);
    await place.start([...SHAPE, '--job-folders', `s3://shop,${place.folder}`], { env: server.env });
  });
  afterAll(() => server.remove());

  it('an output comes back unchanged', () => readsBack(cluster, 's3://shop/phones'));
});
