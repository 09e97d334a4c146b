import { decodeRow, encodeRow, QueueKeys, type Row } from '@synod/queues';
import type { Message } from '../api/queues';
import { aQueue } from '../testing/memory-queues';

/** Time of a lease. It is so long that no renewal notices a loss during the test. */
const LEASE_MS = 60_000;

// Invariant `only-the-holder-acknowledges`.
it('the transaction of a handler writes nothing after another attempt has taken its lease', async () => {
  const { synod, queues, enqueue, settle, sleep, peek } = aQueue();
  await enqueue(1);
  const started = new Promise<Message>((resolve) => {
    queues.work('mail', { leaseMs: LEASE_MS, onError: () => undefined }, (message) => {
      resolve(message);
      return sleep(LEASE_MS);
    });
  });
  const message = await settle(started);
  for (const { key, value } of await settle(synod.stored.kv.entries(new QueueKeys('mail').due).toArray())) {
    const taken = { ...(decodeRow({ value }) as Row), attempts: 2, lease: { token: 'other', ms: LEASE_MS } };
    await settle(synod.stored.kv.put(key, encodeRow(taken)));
  }

  await expect(settle(message.transaction((tx) => tx.put('sent', 'yes')))).rejects.toThrow(
    'lease of the message is lost',
  );
  expect(await settle(synod.kv.get('sent'))).toBeUndefined();
  expect(await peek()).toMatchObject([{ data: 1, attempts: 2 }]);
});

it.each([true, false])('an error after the acknowledgement is raised unless onError takes it: %s', async (listens) => {
  const { client, queues, enqueue, pass, peek } = aQueue();
  const heard: unknown[] = [];
  await enqueue(1);
  queues.work('mail', listens ? { onError: (error) => void heard.push(error) } : {}, async ({ transaction }) => {
    await transaction((tx) => tx.put('first', ''));
    await transaction((tx) => tx.put('second', ''));
  });
  await pass();
  const refusal = [{ message: expect.stringContaining('only one transaction') as string }];
  expect([heard, client.unhandled.map(({ cause }) => cause)]).toMatchObject(listens ? [refusal, []] : [[], refusal]);
  expect(await peek()).toEqual([]);
});

it.each([
  ['no options', {}, 1, ['put', 'compare-and-set', 'compare-and-set']],
  ['an id', { id: 'a' }, 1, ['conditional', 'compare-and-set', 'conditional']],
  ['an id and replace', { id: 'a', replace: true }, 1, ['compare-and-set', 'conditional']],
  ['a result', { resultTtlMs: 1_000 }, 1, ['compare-and-set', 'conditional']],
  ['large data', {}, 'x'.repeat(5_000), ['compare-and-set', 'conditional']],
  ['a group', { group: 'g' }, 1, ['compare-and-set']],
])('a message with %s commits each transition as one write where it can', async (_, options, data, kinds) => {
  const { client, queues, settle, pass, peek } = aQueue();
  queues.work('mail', () => undefined);
  await pass();
  client.requests.length = 0;
  await settle(queues.enqueue('mail', data, options));
  await pass();
  const mutations = client.requests.flatMap((request) => (request?.kind === 'mutate' ? request.mutations : []));
  expect(mutations.map(({ kind }) => kind)).toEqual(kinds);
  expect(await peek()).toEqual([]);
});
