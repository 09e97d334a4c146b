import type { JobSettings } from '@synod/engine';
import { stringifyRecord } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type AnyRecord, type Client, type Collection, gte } from '@synod/sdk';
import { closeOutput, openOutput } from '../../../../apps/mapreduce-master/src/store/output-gate';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { onCluster } from '../quiet-cluster';

const DECLARATION = { key: ['id'], indexes: { byMail: { fields: ['mail'], unique: true }, byTag: ['tags'] } };
const NO_KEY = Buffer.alloc(0);
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const bytesOf = (record: AnyRecord): Buffer => Buffer.from(stringifyRecord(record));

async function prepared(synod: Client, records: AnyRecord[] = []): Promise<Collection> {
  await synod.collection('out', DECLARATION);
  const out = await synod.collection('out');
  for (const record of records) await out.insert(record);
  await openOutput(synod.store, 'job', () => Promise.resolve());
  return out;
}

function open(synod: Client, rank = '1.1', rewrite?: JobSettings['rewrite']): Promise<CollectionSink> {
  return CollectionSink.open(
    synod.store,
    { monotonicUs: () => 0 },
    `job-m00000.${rank}`,
    { collection: 'out' },
    rewrite,
  );
}

/** Writes records as the engine does, each from one call. */
async function write(sink: CollectionSink, records: AnyRecord[]): Promise<void> {
  for (const [at, record] of records.entries()) {
    sink.add(NO_KEY, bytesOf(record));
    if (sink.due) await sink.save({ cursor: String(at), counters: {}, skipped: [] });
  }
  await sink.finish({ cursor: 'end', counters: {}, skipped: [] });
}

async function failsTheJob(work: Promise<unknown>, message: RegExp): Promise<void> {
  await expect(work).rejects.toMatchObject({
    kind: 'invalid-argument',
    message: expect.stringMatching(message) as unknown,
  });
}

it(
  'results replace records in their order, and keep an index that is half built',
  onCluster(async ({ synod, other }) => {
    const out = await prepared(
      synod,
      range(12).map((id) => ({ id, mail: `m${id}`, n: id })),
    );
    const sink = await open(synod);
    const onProgress = (): never => {
      throw new Error('stopped');
    };
    await expect(other.collection('out', { key: ['id'], indexes: { byN: ['n'] } }, { onProgress })).rejects.toThrow(
      'stopped',
    );
    const last = [
      { id: 0, n: 50, at: new Date(7) },
      { id: 11, n: 51, mail: 'm0' },
    ];
    await write(sink, last);
    await (await synod.collection('out')).ready();
    expect(await out.find({ n: gte(11) }, { index: 'byN' }).toArray()).toEqual(last);
    expect(await out.check()).toEqual({ records: 12, entries: 36, problems: [] });
  }),
);

it(
  'a record without its key, or that an index cannot hold, is refused when it is emitted',
  onCluster(async ({ synod }) => {
    await prepared(synod);
    const sink = await open(synod);
    expect(sink.refusal(NO_KEY, bytesOf({ id: 1 }))).toBeUndefined();
    expect(sink.refusal(NO_KEY, bytesOf({ mail: 'a' }))).toMatch(/collection out.*"id" is missing/);
    expect(sink.refusal(NO_KEY, bytesOf({ id: 1, mail: {} }))).toMatch('"mail"');
    expect(sink.refusal(NO_KEY, bytesOf({ id: 1, text: 'x'.repeat(1 << 20) }))).toMatch('at most 1048576');
  }),
);

it(
  'a duplicate unique value fails the job, and names its record',
  onCluster(async ({ synod }) => {
    const out = await prepared(synod);
    const records = ['a', 'b', 'a', 'c'].map((mail, id) => ({ id, mail }));
    await failsTheJob(write(await open(synod), records), /record \{"id":2\}.*same mail in the unique index byMail/);
    expect(await out.find({}).toArray()).toEqual(records.slice(0, 2));
    expect((await open(synod, '1.2')).resumed?.cursor).toBe('1');
  }),
);

it(
  'a batch is divided if the entries of the former records exceed a transaction',
  onCluster(
    async ({ synod }) => {
      const out = await prepared(
        synod,
        range(11).map((id) => ({ id, tags: range(1_000) })),
      );
      await write(
        await open(synod),
        range(11).map((id) => ({ id })),
      );
      expect(await out.check()).toEqual({ records: 11, entries: 22, problems: [] });
    },
    // Until the upgrade is finalized, entries count as keys, so few of them exceed a transaction.
    { initialStoreVersion: 7 },
  ),
);

it(
  'a batch that commits late is not written again in halves',
  onCluster(async ({ synod, other }) => {
    const out = await prepared(other);
    const sink = await open(synod);
    const { transactions } = synod.store;
    const run = transactions.run.bind(transactions);
    jest
      .spyOn(transactions, 'run')
      .mockImplementationOnce(async (work) => {
        await run(work);
        await out.delete({ id: 3 });
        throw new SynodError('outcome-unknown', 'the coordinator died');
      })
      .mockRejectedValueOnce(new SynodError('invalid-argument', 'too large at a snapshot before that commit'));
    await write(
      sink,
      range(4).map((id) => ({ id })),
    );
    expect(await out.find({}).count()).toBe(3);
  }),
);

it(
  'a late attempt does not overwrite the application, during the job or after it',
  onCluster(async ({ synod }) => {
    const out = await prepared(synod);
    const [late, newer] = [await open(synod), await open(synod, '2.1')];
    await write(newer, [{ id: 1 }]);
    await out.put({ id: 1, mail: 'mine' });
    await expect(write(late, [{ id: 1 }])).rejects.toThrow('a newer attempt');
    await closeOutput(synod.store, 'job');
    await expect(write(newer, [{ id: 1 }])).rejects.toThrow('the job has ended');
    expect(await out.get({ id: 1 })).toEqual({ id: 1, mail: 'mine' });
  }),
);

it(
  'a drop fails the job, also if the collection returns with another key',
  onCluster(async ({ synod }) => {
    const out = await prepared(synod);
    const sink = await open(synod);
    await out.drop();
    await failsTheJob(write(sink, [{ id: 1 }]), /out: it does not exist/);
    await synod.collection('out', { key: ['name'] });
    await failsTheJob(write(sink, [{ id: 2 }]), /its key is \["name"\]/);
  }),
);

it(
  'a job that rewrites its input leaves newer writes alone, and keeps deadlines',
  onCluster(async ({ synod, sleep }) => {
    const out = await prepared(synod, [{ id: 0 }, { id: 1 }]);
    await out.insert({ id: 2 }, { ttlMs: 5_000 });
    const sink = await open(synod, '1.1', { snapshotTs: String(await synod.store.timestamps.next()), prefixes: [] });
    await out.put({ id: 0, mail: 'mine' });
    await out.delete({ id: 1 });
    await write(
      sink,
      range(3).map((id) => ({ id, tags: ['job'] })),
    );
    expect(await out.find({}).toArray()).toEqual([
      { id: 0, mail: 'mine' },
      { id: 2, tags: ['job'] },
    ]);
    expect(sink.leftAlone).toEqual({ count: 2, keys: ['{"id":0}', '{"id":1}'] });
    await sleep(10_000);
    expect(await out.check()).toEqual({ records: 1, entries: 2, problems: [] });
  }),
);

it(
  'a job that rewrites its input erases a field only with dropFields',
  onCluster(async ({ synod }) => {
    const out = await prepared(synod, [{ id: 0, note: null, mail: 'mine' }]);
    const rewrite = { snapshotTs: String(await synod.store.timestamps.next()), prefixes: [] };
    const results = [{ id: 0, vat: 1 }];
    await failsTheJob(
      write(await open(synod, '1.1', rewrite), results),
      /\{"id":0\}.*erase its field "mail".*dropFields/,
    );
    expect(await out.find({}).toArray()).toEqual([{ id: 0, note: null, mail: 'mine' }]);
    await write(
      await CollectionSink.open(
        synod.store,
        { monotonicUs: () => 0 },
        'job-m00000.1.2',
        { collection: 'out', dropFields: true },
        rewrite,
      ),
      results,
    );
    expect(await out.find({}).toArray()).toEqual(results);
  }),
);

it(
  'results enter and leave a partial index that ignores letter case',
  onCluster(async ({ synod }) => {
    const out = await prepared(synod, [{ id: 0, name: 'Ada' }]);
    await synod.collection('out', {
      key: ['id'],
      indexes: { byName: { fields: ['name'], unique: true, ignoreCase: true, where: { gone: null } } },
    });
    const sink = await open(synod);
    await write(sink, [
      { id: 0, name: 'Ada', gone: true },
      { id: 1, name: 'ada' },
    ]);
    await failsTheJob(write(sink, [{ id: 2, name: 'ADA' }]), /unique index byName/);
    expect(await out.check()).toEqual({ records: 2, entries: 5, problems: [] });
  }),
);

it(
  'the records of one call may each take the unique value that the one before gives up',
  onCluster(async ({ synod }) => {
    const out = await prepared(
      synod,
      range(4).map((id) => ({ id, mail: id })),
    );
    const sink = await open(synod);
    const shifted = range(4).map((id) => ({ id, mail: id - 1 }));
    for (const record of shifted) sink.add(NO_KEY, bytesOf(record));
    await write(sink, []);
    expect(await out.find({}).toArray()).toEqual(shifted);
  }),
);
