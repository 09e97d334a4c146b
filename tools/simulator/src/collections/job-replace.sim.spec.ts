import { DEFAULT_SETTINGS } from '@synod/engine';
import { recordsPrefix } from '@synod/records';
import { type Client, ref } from '@synod/sdk';
import type { AcceptedJob } from '../../../../apps/mapreduce-master/src/job';
import { clusterStore } from '../../../../apps/mapreduce-master/src/store/cluster-store';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { onCluster } from '../quiet-cluster';

const CLOCK = { monotonicUs: () => 0, wallMs: () => 0 };

type OnDelete = 'restrict' | 'cascade' | 'setNull';

/** Runs a job that replaces the collection `out`. */
async function replace(synod: Client, results: readonly object[], input = 'unrelated'): Promise<void> {
  const place = (name: string) => ({ kind: 'store', prefix: Buffer.from(recordsPrefix(name)).toString('base64') });
  const settings = { ...DEFAULT_SETTINGS, replace: true, outputCollection: { collection: 'out' } };
  const job = { input: place(input), output: place('out'), settings, guardsOutputs: true } as AcceptedJob;
  const master = clusterStore(synod.store, () => synod.store);
  await master.openOutput('job', job, () => Promise.resolve());
  const sink = await CollectionSink.open(synod.store, CLOCK, 'job-m00000.1.1', { collection: 'out', replace: true });
  for (const result of results) sink.add(Buffer.alloc(0), Buffer.from(JSON.stringify(result)));
  await sink.finish({ cursor: 'end', counters: {}, skipped: [] });
  await master.removeOldRows('job', job);
}

async function recordsIn(synod: Client, name: string): Promise<unknown[]> {
  const collection = await synod.collection(name);
  expect((await collection.check()).problems).toEqual([]);
  return collection.find({}).toArray();
}

/** Declares `out` with the records 1 and 2, and gives each a child. */
async function withChildren(synod: Client, onDelete: OnDelete): Promise<void> {
  const out = await synod.collection<{ id: number }>('out', { key: ['id'] });
  const references = { parent: ref(out, { id: 'of' }, { onDelete }) };
  const children = await synod.collection<{ id: number; of: number | null }>('children', { key: ['id'], references });
  for (const id of [1, 2]) {
    await out.put({ id });
    await children.put({ id, of: id });
  }
}

/** Declares `out` as a chain 1 ← 2 ← 3. */
async function withChain(synod: Client, onDelete: OnDelete): Promise<void> {
  type Link = { id: number; of: number | null };
  const plain = await synod.collection<Link>('out', { key: ['id'] });
  const references = { parent: ref(plain, { id: 'of' }, { onDelete }) };
  const out = await synod.collection<Link>('out', { key: ['id'], references });
  for (const id of [1, 2, 3]) await out.put({ id, of: id === 1 ? null : id - 1 });
}

describe('a job that replaces a collection', () => {
  it(
    'takes unique values from old records, and deletes more entries than one transaction holds',
    onCluster(async ({ synod }) => {
      await synod.collection('out', {
        key: ['id'],
        indexes: { byRank: { fields: ['rank'], unique: true }, byTag: ['tags'] },
      });
      const out = await synod.collection('out');
      const tags = Array.from({ length: 500 }, (_, at) => at);
      for (let id = 0; id < 26; id++) await out.put({ id, rank: id, tags });
      const results = [
        { id: 0, rank: 1 },
        { id: 1, rank: 0 },
        { id: 99, rank: 2 },
      ];
      await replace(synod, results);
      expect(await recordsIn(synod, 'out')).toEqual(results);
    }),
  );

  it(
    'still fails if two results have one unique value',
    onCluster(async ({ synod }) => {
      await synod.collection('out', { key: ['id'], indexes: { byRank: { fields: ['rank'], unique: true } } });
      await expect(
        replace(synod, [
          { id: 1, rank: 1 },
          { id: 2, rank: 1 },
        ]),
      ).rejects.toThrow('unique index byRank');
    }),
  );

  it(
    'cascades from a deleted record, and not from one that it writes again',
    onCluster(async ({ synod }) => {
      await withChildren(synod, 'cascade');
      await replace(synod, [{ id: 2 }]);
      expect([await recordsIn(synod, 'out'), await recordsIn(synod, 'children')]).toEqual([
        [{ id: 2 }],
        [{ id: 2, of: 2 }],
      ]);
    }),
  );

  it(
    'fails at a record that a reference keeps',
    onCluster(async ({ synod }) => {
      await withChildren(synod, 'restrict');
      await expect(replace(synod, [{ id: 2 }])).rejects.toMatchObject({ details: { reason: 'record-referenced' } });
    }),
  );

  it.each(['cascade', 'setNull'] as const)('never changes its input by %s', (onDelete) =>
    onCluster(async ({ synod }) => {
      await withChildren(synod, onDelete);
      await expect(replace(synod, [{ id: 2 }], 'children')).rejects.toThrow('would change that input');
      expect(await recordsIn(synod, 'children')).toEqual([
        { id: 1, of: 1 },
        { id: 2, of: 2 },
      ]);
    })(),
  );

  it.each(['restrict', 'cascade', 'setNull'] as const)(
    'deletes old records that refer to each other with %s',
    (onDelete) =>
      onCluster(async ({ synod }) => {
        await withChain(synod, onDelete);
        await replace(synod, [{ id: 4, of: null }]);
        expect(await recordsIn(synod, 'out')).toEqual([{ id: 4, of: null }]);
      })(),
  );

  it(
    'fails before a cascade deletes a result',
    onCluster(async ({ synod }) => {
      await withChain(synod, 'cascade');
      await expect(replace(synod, [{ id: 2, of: 1 }])).rejects.toThrow('the result {"id":2} refers to a record');
    }),
  );
});
