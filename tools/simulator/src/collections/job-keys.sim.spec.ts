import { DEFAULT_SETTINGS, type StoreSink } from '@synod/engine';
import { jobRowKey } from '@synod/messages';
import { recordsPrefix } from '@synod/records';
import type { Client } from '@synod/sdk';
import { type AcceptedJob, rewriteOf } from '../../../../apps/mapreduce-master/src/job';
import { clusterStore } from '../../../../apps/mapreduce-master/src/store/cluster-store';
import { refuseRepeatedKeys } from '../../../../apps/mapreduce-master/src/store/repeated-keys';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { FencedSink } from '../../../../apps/mapreduce-worker/src/store/fenced-sink';
import { onCluster } from '../quiet-cluster';

const CLOCK = { monotonicUs: () => 0, wallMs: () => 0 };
const REPEATED = {
  kind: 'invalid-argument',
  message: expect.stringMatching(/two results have the key .*"a"/) as string,
};

type Place = 'prefix' | 'collection';
type Mode = 'new' | 'merge' | 'rewrite';

/** Master and tasks of one job, and an application that writes into the job's output. */
async function aJob(synod: Client, place: Place, mode: Mode) {
  await synod.collection('out', { key: ['id'] });
  const out = await synod.collection('out');
  const stored = Buffer.from(place === 'prefix' ? 'out/' : recordsPrefix('out'));
  const prefix = stored.toString('base64');
  const job = {
    input: { kind: 'store', prefix: mode === 'rewrite' ? prefix : '' },
    output: { kind: 'store', prefix, ...(mode === 'merge' && { merge: true }) },
    settings: DEFAULT_SETTINGS,
    readTs: String(await synod.store.timestamps.next()),
    guardsOutputs: true,
  } as AcceptedJob;
  const rewrite = mode === 'merge' ? undefined : rewriteOf(job);
  const master = clusterStore(synod.store, () => synod.store);
  return {
    open: () => master.openOutput('job', job, () => Promise.resolve()),
    check: () => master.checkResults('job', job),
    close: () => master.closeOutput('job', job),
    attempt: (name: string): Promise<StoreSink> =>
      place === 'prefix'
        ? FencedSink.open(synod.store, CLOCK, `job-${name}`, stored, rewrite)
        : CollectionSink.open(synod.store, CLOCK, `job-${name}`, { collection: 'out' }, rewrite),
    put: (id: string, options?: { ttlMs: number }): Promise<unknown> =>
      place === 'prefix' ? synod.kv.put(`out/${id}`, 'mine', options) : out.put({ id, by: 'mine' }, options),
    get: async (id: string): Promise<string> =>
      place === 'prefix' ? String(await synod.kv.get(`out/${id}`)) : JSON.stringify(await out.get({ id })),
  };
}

function write(sink: StoreSink, ids: readonly string[]): Promise<void> {
  for (const id of ids) sink.add(Buffer.from(id), Buffer.from(JSON.stringify({ id, by: 'job' })));
  return sink.finish({ cursor: ids.at(-1) ?? '', counters: {}, skipped: [] });
}

describe.each(['prefix', 'collection'] as const)('a job that writes a %s', (place) => {
  it(
    'is refused if the output holds data, unless that has expired or the job has written it',
    onCluster(async ({ synod, sleep }) => {
      const job = await aJob(synod, place, 'new');
      await job.put('a', { ttlMs: 5_000 });
      await expect(job.open()).rejects.toMatchObject({ kind: 'already-exists', details: { reason: 'output-exists' } });
      await expect(job.open()).rejects.toThrow('use --replace');
      await sleep(5_001);
      await job.open();
      await write(await job.attempt('m00000.1.1'), ['b']);
      await job.open(); // The next master opens the output again.
    }),
  );

  it(
    'replaces nothing that the application has put into its new output',
    onCluster(async ({ synod }) => {
      const job = await aJob(synod, place, 'new');
      await job.open();
      await job.put('a');
      await expect(write(await job.attempt('m00000.1.1'), ['a'])).rejects.toThrow('another writer');
      expect(await job.get('a')).toContain('mine');
    }),
  );

  describe.each(['new', 'merge', 'rewrite'] as const)('in the mode %s', (mode) => {
    it(
      'fails with one key twice in a batch',
      onCluster(async ({ synod }) => {
        const job = await aJob(synod, place, mode);
        await job.open();
        await expect(write(await job.attempt('m00000.1.1'), ['a', 'b', 'a'])).rejects.toMatchObject(REPEATED);
      }),
    );

    it(
      'fails with one key in two batches, although the application writes it between them',
      onCluster(async ({ synod }) => {
        const job = await aJob(synod, place, mode);
        await job.open();
        const sink = await job.attempt('m00000.1.1');
        await write(sink, ['a', 'b']);
        await job.put('a');
        await expect(write(sink, ['c', 'a']).then(job.check)).rejects.toMatchObject(REPEATED);
      }),
    );

    it(
      'fails with one key in two tasks that write at once',
      onCluster(async ({ synod }) => {
        const job = await aJob(synod, place, mode);
        await job.open();
        const sinks = [await job.attempt('m00000.1.1'), await job.attempt('m00001.1.2')];
        const ends = await Promise.allSettled(sinks.map((sink) => write(sink, ['a'])));
        const failure = ends.find((end) => end.status === 'rejected');
        await expect(failure ? Promise.reject(failure.reason as Error) : job.check()).rejects.toMatchObject(REPEATED);
      }),
    );

    it(
      'succeeds although a late attempt has the same results, and leaves no row of its own',
      onCluster(async ({ synod }) => {
        const job = await aJob(synod, place, mode);
        await job.open();
        const late = await job.attempt('m00000.1.1');
        await write(late, ['a']);
        await write(await job.attempt('m00000.1.2'), ['b']);
        await expect(write(late, ['b'])).rejects.toThrow('a newer attempt');
        await job.check();
        await job.close();
        const { value } = await synod.store.transactions.run((it) => it.scan({ prefix: jobRowKey('job') }));
        expect(value.rows).toEqual([]);
      }),
    );
  });

  it(
    'merges into what the application writes before and during the job',
    onCluster(async ({ synod }) => {
      const job = await aJob(synod, place, 'merge');
      for (const id of ['a', 'kept']) await job.put(id);
      await job.open();
      await job.put('b');
      await write(await job.attempt('m00000.1.1'), ['a', 'b']);
      await job.check();
      const values = [await job.get('a'), await job.get('b'), await job.get('kept')];
      expect(values.map((value) => value.includes('mine'))).toEqual([false, false, true]);
    }),
  );
});

it(
  'the check finds a repeat in a new output that a master of 0.5.0 has opened',
  onCluster(async ({ synod }) => {
    await (await aJob(synod, 'prefix', 'merge')).open();
    const job = await aJob(synod, 'prefix', 'new');
    await write(await job.attempt('m00000.1.1'), ['a']);
    await write(await job.attempt('m00001.1.2'), ['a']);
    await expect(job.check()).rejects.toMatchObject(REPEATED);
  }),
);

it(
  'the check finds a repeat among more keys than it holds at a time',
  onCluster(async ({ synod }) => {
    const job = await aJob(synod, 'prefix', 'merge');
    await job.open();
    const sink = await job.attempt('m00000.1.1');
    await write(sink, [...Array.from({ length: 200 }, (_, at) => `key${at}`), 'a']);
    await refuseRepeatedKeys(synod.store, 'job', 3);
    await write(sink, ['a']);
    await expect(refuseRepeatedKeys(synod.store, 'job', 3)).rejects.toMatchObject(REPEATED);
  }),
);

it(
  'two keys with one checksum are no repeat',
  onCluster(async ({ synod }) => {
    const job = await aJob(synod, 'prefix', 'merge');
    await job.open();
    const sink = await job.attempt('m00000.1.1');
    await write(sink, ['plumless', 'buckeroo']);
    await refuseRepeatedKeys(synod.store, 'job', 1);
    await write(sink, ['buckeroo']);
    await expect(refuseRepeatedKeys(synod.store, 'job', 1)).rejects.toThrow('two results have the key "buckeroo"');
  }),
);

it(
  'the rows of a queue do not make a prefix taken',
  onCluster(async ({ synod }) => {
    const master = clusterStore(synod.store, () => synod.store);
    await synod.queues.enqueue('mail', 'hello');
    await master.checkEmpty(Buffer.from('s'), undefined);
    await synod.kv.put('sz', '');
    await expect(master.checkEmpty(Buffer.from('s'), undefined)).rejects.toThrow('store:s already has keys');
  }),
);
