import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { type Fields, Layout, matches, parseCondition } from '@synod/records';
import type { Client } from '@synod/sdk';
import { type JobRead, readAsJob } from './job-reads';
import { onCluster } from '../quiet-cluster';

const RECORDS = Array.from({ length: 120 }, (_, id) => ({
  id,
  n: id % 40,
  mail: id % 5 === 0 ? null : `m${id}`,
  tags: [id % 3, id % 7],
  plain: id % 4,
}));
const CONDITIONS = [
  {},
  { plain: 1 },
  { id: { $between: [10, 90] }, plain: { $not: 1 } },
  { id: { $oneOf: [0, 7, 119, 500] } },
  { n: { $gte: 5 }, plain: 2 },
  { n: { $oneOf: RECORDS.map(({ id }) => 2 * id) } },
  { n: { $oneOf: [] } },
  { mail: { $gte: 'm2' } },
  { mail: { $oneOf: [null, 'm1', 'm99'] } },
  { tags: { $oneOf: [0, 2, 5] } },
  { $anyOf: [{ n: { $lt: 9 } }, { tags: { $gt: 1 } }, { id: { $gt: 100 } }, { mail: 'm21' }] },
].map((condition) => JSON.stringify(condition));

async function filled(synod: Client): Promise<Omit<JobRead, 'condition'>> {
  const indexes = {
    ofPlain: { fields: ['n'], where: { plain: 2 } },
    byN: ['n'],
    byTag: ['tags'],
    byMail: { fields: ['mail'], unique: true },
  };
  const things = await synod.collection('things', { key: ['id'], indexes });
  await Promise.all(RECORDS.map((record) => things.insert(record)));
  return { collection: 'things', readTs: await synod.store.timestamps.next(), splitBytes: 1_500 };
}

const byId = (a: Fields, b: Fields): number => Number(a['id']) - Number(b['id']);

it.each(['whole', 'split'])('the splits of a query hold each match of the snapshot once, in a %s collection', (state) =>
  onCluster(async ({ synod, asOperator, sleep }) => {
    const read = await filled(synod);
    const { routing } = synod.store;
    const { prefix } = new Layout('things');
    const { rows } = await synod.store.reader.scan(
      { start: prefix, end: Buffer.concat([prefix, Buffer.from('z')]) },
      1_000,
      read.readTs,
      {},
    );
    for (const { key } of state === 'split' ? rows.filter((_, at) => at % 150 === 60) : []) {
      const { shard } = await orderSplit(asOperator(), routing.shardOf(key), placeOfKey(key));
      await sleep(3_000);
      await synod.stored.kv.getBytes(key);
      expect(routing.shardOf(key)).toBe(shard);
    }
    await (await synod.collection('things')).delete({ id: 7 });
    for (const condition of CONDITIONS) {
      const expected = RECORDS.filter((record) => matches(parseCondition(condition), record));
      const splits = await readAsJob(synod.store, { ...read, condition });
      expect([condition, splits.flat().sort(byId)]).toEqual([condition, expected]);
      if (expected.length > 50) expect(splits.length).toBeGreaterThan(2);
    }
  })(),
);

it(
  'a narrow query is one task, which asks a node once',
  onCluster(async ({ synod, requests }) => {
    const read = await filled(synod);
    requests.length = 0;
    expect(await readAsJob(synod.store, { ...read, condition: '{"n":3,"plain":3}' })).toEqual([
      [3, 43, 83].map((id) => RECORDS[id]),
    ]);
    expect(requests.filter((kind) => kind === 'query')).toHaveLength(1);
  }),
);
