import { OLDEST_STORE_VERSION } from '@synod/runtime';
import type { Synod } from '../sdk';
import { aQueue } from '../testing/memory-queues';

const KEEP = { resultTtlMs: 60_000 };
const RICH = { at: new Date(5), n: 2n ** 70n, bytes: Uint8Array.of(1), buffer: Buffer.of(2), $date: 'a field' };

const SENDS: Record<string, (synod: Synod, data: unknown) => Promise<unknown>> = {
  'queues.enqueue': ({ queues }, data) => queues.enqueue('mail', data),
  'tx.enqueue': (synod, data) => synod.transaction(async (tx) => tx.enqueue('mail', data)),
  'tx.enqueue in a group': (synod, data) => synod.transaction(async (tx) => tx.enqueue('mail', data, { group: 'g' })),
  'a schedule': async ({ queues }, data) => {
    await queues.schedule('yearly', { cron: '@yearly', queue: 'mail', data });
    await queues.trigger('yearly');
  },
};

describe.each(Object.entries(SENDS))('%s', (_, send) => {
  it('delivers dates, bigints and bytes, in small and in large data', async () => {
    const { synod, queues, settle, pass, peek } = aQueue();
    const sent = [RICH, [RICH, 'x'.repeat(5_000)]];
    for (const data of sent) {
      await settle(send(synod, data));
      await pass(10);
    }
    expect((await peek()).map(({ data }) => data)).toEqual(sent);
    const seen: unknown[] = [];
    queues.work('mail', ({ data }) => seen.push(data));
    await pass();
    expect(seen).toEqual(sent);
  });

  it('refuses what a record could not hold', async () => {
    const { synod, settle, peek } = aQueue();
    for (const data of [Promise.resolve(1), { tags: new Set() }, [NaN], [undefined], new Date(NaN), new Error('x')]) {
      await expect(settle(send(synod, data))).rejects.toMatchObject({
        kind: 'invalid-argument',
        message: expect.stringContaining('the message') as unknown,
      });
    }
    expect(await peek()).toEqual([]);
  });

  it('takes only plain JSON until the upgrade is finalized', async () => {
    const { client, synod, queues, settle, peek, pass } = aQueue();
    client.cluster.finalizeUpgrade(OLDEST_STORE_VERSION);
    await pass();
    await expect(settle(send(synod, RICH))).rejects.toThrow('synod upgrade finalize');
    expect([await peek(), await settle(queues.schedules())]).toEqual([[], []]);
    await settle(send(synod, { $date: 'a field' }));
    await pass(10);
    client.cluster.finalizeUpgrade();
    await settle(send(synod, RICH));
    expect((await peek()).map(({ data }) => data)).toEqual([{ $date: 'a field' }, RICH]);
  });
});

it('an enqueue refuses undefined data, and an idTtlMs without an id', async () => {
  const { queues, settle } = aQueue();
  await expect(settle(queues.enqueue('mail', undefined))).rejects.toThrow(/is undefined.*write null/);
  await expect(settle(queues.enqueue('mail', 1, { idTtlMs: 5 }))).rejects.toThrow('pass an id');
});

it.each(['returns', 'commits'])('a result that the handler %s has tags once the upgrade is finalized', async (way) => {
  const { client, queues, settle, pass } = aQueue();
  const run = async () => queues.result('mail', (await queues.enqueue('mail', 1, KEEP)).id);
  client.cluster.finalizeUpgrade(OLDEST_STORE_VERSION);
  await pass();
  queues.work('mail', ({ transaction }) => (way === 'returns' ? RICH : transaction(() => RICH)));
  await expect(settle(run())).rejects.toThrow(/is a dead letter.*synod upgrade finalize/s);
  client.cluster.finalizeUpgrade();
  expect(await settle(run())).toEqual(RICH);
});
