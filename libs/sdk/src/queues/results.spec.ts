import { aQueue } from '../testing/memory-queues';

const KEEP = { resultTtlMs: 60_000 };

it("a result is the handler's value, or that of its transaction, and can be awaited through a retry", async () => {
  const { queues, settle } = aQueue();
  const ids: string[] = [];
  for (const data of ['returns', 'commits', 'nothing']) ids.push((await settle(queues.enqueue('mail', data, KEEP))).id);
  const results = () => settle(Promise.all(ids.map((id) => queues.result('mail', id))));
  queues.work('mail', async ({ data, attempt, transaction }) => {
    if (attempt === 1) throw new Error('not yet');
    if (data === 'commits') await transaction(() => 7);
    return data === 'nothing' ? undefined : { sent: true };
  });
  expect(await results()).toEqual([{ sent: true }, 7, null]);
  expect(await results()).toEqual([{ sent: true }, 7, null]);
});

it('a result belongs to the latest message with its id', async () => {
  const { queues, settle, pass, sleep } = aQueue();
  queues.work<number>('mail', { concurrency: 2 }, ({ data }) => sleep(data).then(() => data));
  for (const data of [2_000, 100]) {
    await settle(queues.enqueue('mail', data, { ...KEEP, id: 'a', replace: true }));
    await pass(1_500);
  }
  expect(await settle(queues.result('mail', 'a'))).toBe(100);
});

it('the wait for a result ends with a dead letter, a cancel, its time limit and the connection', async () => {
  const { synod, queues, settle, pass } = aQueue();
  const errorOf = (id: string, options = {}) => queues.result('mail', id, options).catch((error: unknown) => error);
  queues.work('mail', () => new Map());
  await settle(queues.enqueue('mail', 1, { ...KEEP, id: 'no JSON' }));
  expect(String(await settle(errorOf('no JSON')))).toMatch(/is a dead letter.*result cannot be kept/);
  for (const id of ['a', 'b']) await settle(queues.enqueue('mail', 1, { ...KEEP, id, delayMs: 60_000 }));
  const [cancelled, closed] = [errorOf('a'), errorOf('b')];
  expect(await settle(errorOf('a', { timeoutMs: 100 }))).toMatchObject({ kind: 'unavailable' });
  await settle(queues.cancel('mail', 'a'));
  await pass(100);
  await settle(synod.close());
  expect(await settle(Promise.all([cancelled, closed]))).toMatchObject([
    { kind: 'not-found' },
    { kind: 'failed-precondition' },
  ]);
});
