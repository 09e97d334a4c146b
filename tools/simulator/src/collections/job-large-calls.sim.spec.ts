import { DEFAULT_SETTINGS } from '@synod/engine';
import { SynodError } from '@synod/runtime';
import type { AnyRecord, Client, Collection } from '@synod/sdk';
import { openOutput } from '../../../../apps/mapreduce-master/src/store/output-gate';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { FencedSink } from '../../../../apps/mapreduce-worker/src/store/fenced-sink';
import { DividingSink } from '../../../../libs/jobs/engine/src/output/dividing-sink';
import { onCluster } from '../quiet-cluster';

const CLOCK = { monotonicUs: () => 0, wallMs: () => 0 };
/** With four indexes, 1,000 records fit into a transaction. */
const INDEXES = { byA: ['a'], byB: ['b'], byC: ['c'], byTag: ['tags'] };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

async function prepared(synod: Client): Promise<Collection> {
  await synod.collection('out', { key: ['id'], indexes: INDEXES });
  await openOutput(synod.store, 'job', () => Promise.resolve());
  return synod.collection('out');
}

/** Opens the output of an attempt. The results of these tests fit into the memory of a spool, so it needs no folder. */
async function open(synod: Client, counter: number, prefix?: string): Promise<DividingSink> {
  const attempt = `job-m00000.1.${counter}`;
  const sink = await (prefix === undefined
    ? CollectionSink.open(synod.store, CLOCK, attempt, { collection: 'out' })
    : FencedSink.open(synod.store, CLOCK, attempt, Buffer.from(prefix)));
  return new DividingSink(sink, { scratchPrefix: '/nonexistent/', settings: DEFAULT_SETTINGS });
}

/** Writes records as the engine does, all from one call. */
async function writeCall(sink: DividingSink, records: AnyRecord[]): Promise<void> {
  if (sink.resumed === undefined) {
    for (const record of records)
      sink.add(Buffer.from(JSON.stringify(record['id'])), Buffer.from(JSON.stringify(record)));
    if (sink.due) await sink.save({ cursor: '1', counters: {}, skipped: [] });
  }
  await sink.finish({ cursor: 'end', counters: {}, skipped: [] });
}

/** Lets the next transaction of a client commit, and then runs `after` before the client learns the outcome. */
function afterNextCommit(synod: Client, after: () => unknown): void {
  const { transactions } = synod.store;
  const run = transactions.run.bind(transactions);
  const spy = jest.spyOn(transactions, 'run').mockImplementation(async (work) => {
    const result = await run(work);
    spy.mockRestore();
    await after();
    return result;
  });
}

function die(): never {
  throw new Error('the executor died');
}

it(
  'a call with more records than a transaction writes each once, across a crash, a late attempt and an unknown outcome',
  onCluster(async ({ synod, other }) => {
    const out = await prepared(other);
    const records = range(2_100).map((id) => ({ id }));
    const first = await open(synod, 1);
    afterNextCommit(synod, die);
    await expect(writeCall(first, records)).rejects.toThrow('died');
    await out.delete({ id: 999 });

    const late = await open(synod, 2);
    let newer: DividingSink | undefined;
    afterNextCommit(synod, async () => (newer = await open(synod, 3)));
    await expect(writeCall(late, records)).rejects.toThrow('a newer attempt');
    await out.delete({ id: 1_999 });

    afterNextCommit(synod, async () => {
      await out.delete({ id: 2_099 });
      throw new SynodError('outcome-unknown', 'the coordinator died');
    });
    await writeCall(newer!, records);
    const found = await (await synod.collection('out')).find({}).toArray();
    expect(found).toEqual(records.filter(({ id }) => ![999, 1_999, 2_099].includes(id)));
  }),
);

it(
  'a call with few records is divided if their entries exceed a transaction, and resumes between its parts',
  onCluster(
    async ({ synod }) => {
      const out = await prepared(synod);
      const records = range(11).map((id) => ({ id, tags: range(1_000) }));
      const first = await open(synod, 1);
      afterNextCommit(synod, die);
      await expect(writeCall(first, records)).rejects.toThrow('died');
      expect(await out.find({}).count()).toBe(5);
      await out.delete({ id: 4 });
      await writeCall(await open(synod, 2), records);
      expect((await out.find({}).toArray()).map(({ id }) => id)).toEqual([0, 1, 2, 3, 5, 6, 7, 8, 9, 10]);
    },
    // Until the upgrade is finalized, entries count as keys, so few of them exceed a transaction.
    { initialStoreVersion: 7 },
  ),
);

it(
  'a repeated call is compared by the key fields of its records',
  onCluster(async ({ synod }) => {
    await prepared(synod);
    const first = await open(synod, 1);
    afterNextCommit(synod, die);
    const records = range(1_001).map((id) => ({ id }));
    await expect(writeCall(first, records)).rejects.toThrow('died');
    const repeat = await open(synod, 2);
    const addOthers = (): void =>
      records.forEach(({ id }) => repeat.add(Buffer.from(String(id)), Buffer.from(`{"id":${id + 1}}`)));
    expect(addOthers).toThrow('emitted other keys');
  }),
);

it(
  'a call with more pairs than a transaction writes each into the store once',
  onCluster(async ({ synod }) => {
    await prepared(synod);
    const records = range(11_500).map((id) => ({ id }));
    const first = await open(synod, 1, 'p/');
    afterNextCommit(synod, die);
    await expect(writeCall(first, records)).rejects.toThrow('died');
    await synod.kv.delete('p/7999');
    await writeCall(await open(synod, 2, 'p/'), records);
    const values = await Promise.all([0, 7_999, 8_000, 11_000, 11_499].map((id) => synod.kv.get(`p/${id}`)));
    expect(values).toEqual(['{"id":0}', undefined, '{"id":8000}', '{"id":11000}', '{"id":11499}']);
  }),
);
