import { stringifyRecord } from '@synod/records';
import { type AnyRecord, type Client, lt, not, ref } from '@synod/sdk';
import { z } from 'zod';
import { checkCollection, openOutput } from '../../../../apps/mapreduce-master/src/store/output-gate';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { onCluster } from '../quiet-cluster';

const NO_KEY = Buffer.alloc(0);
const Item = z.object({ id: z.int(), n: z.int(), parentId: z.int().optional() });
const DECLARATION = {
  schema: Item,
  key: ['id'],
  checks: { notNegative: { n: not(lt(0)) } },
  references: { parent: ref('out', { id: 'parentId' }) },
} as const;
const bytesOf = (record: AnyRecord): Buffer => Buffer.from(stringifyRecord(record));
let jobCount = 0;

async function open(
  { store }: Client,
  { raw = false, mode = 'merged' }: { raw?: boolean; mode?: 'merged' | 'new' } = {},
): Promise<CollectionSink> {
  const job = `job${++jobCount}`;
  await openOutput(store, job, () => Promise.resolve(), { mode });
  return CollectionSink.open(store, { monotonicUs: () => 0 }, `${job}-m00000.1.1`, { collection: 'out', raw });
}

async function write(synod: Client, records: AnyRecord[], raw = false): Promise<void> {
  const sink = await open(synod, { raw });
  for (const [at, record] of records.entries()) {
    sink.add(NO_KEY, bytesOf(record));
    await sink.save({ cursor: String(at), counters: {}, skipped: [] });
  }
  await sink.finish({ cursor: 'end', counters: {}, skipped: [] });
}

/** With any other kind of error, the master would repeat the task. */
async function failsTheJob(work: Promise<unknown>, message: RegExp): Promise<void> {
  await expect(work).rejects.toMatchObject({
    kind: 'invalid-argument',
    message: expect.stringMatching(message) as string,
  });
}

it(
  'a result that breaks a rule fails the job, and raw spares it only the shape',
  onCluster(async ({ synod }) => {
    const out = await synod.collection('out', DECLARATION);
    await failsTheJob(write(synod, [{ id: 1, n: 0.5 }]), /\{"id":1\}.*"n".*whole number/);
    await failsTheJob(write(synod, [{ id: 1, n: -1 }], true), /notNegative/);
    const family = [
      { id: 1, n: 0, parentId: 2 },
      { id: 2, n: 0 },
    ];
    await failsTheJob(write(synod, [...family, { id: 3, n: 0, parentId: 9 }], true), /\{"id":3\}/);
    expect(await out.find({}).count()).toBe(0);
    await write(synod, [...family, { id: 3, n: 0.5 }], true);
    expect(await out.find({}).count()).toBe(3);
  }),
);

it(
  'a result for a new output is refused when it is emitted, and one for an old record is judged by its changes',
  onCluster(async ({ synod }) => {
    await (await synod.collection('out', { key: ['id'] })).put({ id: 1, old: true });
    const out = await synod.collection('out', DECLARATION);
    const result = { id: 1, old: true, n: 1 };
    expect((await open(synod, { mode: 'new' })).refusal(NO_KEY, bytesOf(result))).toMatch('"old" is not in the shape');
    expect((await open(synod)).refusal(NO_KEY, bytesOf(result))).toBeUndefined();
    await write(synod, [result]);
    expect(await out.get({ id: 1 })).toEqual(result);
  }),
);

it(
  'a collection with derive takes only raw results',
  onCluster(async ({ synod }) => {
    await synod.collection('out', { key: ['id'], derive: () => ({ n: 1 }) });
    await expect(checkCollection(synod.store, { collection: 'out' })).rejects.toMatchObject({
      details: { reason: 'needs-raw' },
    });
    await checkCollection(synod.store, { collection: 'out', raw: true });
    expect((await open(synod, { mode: 'new' })).refusal(NO_KEY, bytesOf({ id: 1 }))).toBeUndefined();
    await failsTheJob(write(synod, [{ id: 1 }]), /derived fields.*raw/);
    await write(synod, [{ id: 1 }], true);
  }),
);
