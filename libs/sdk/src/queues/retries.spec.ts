import { aQueue } from '../testing/memory-queues';
import { PermanentError, RetryLaterError } from './handler-errors';

const HOUR_MS = 3_600_000;

it('a permanent error makes a dead letter at the first attempt, also from within a transaction', async () => {
  const { queues, enqueue, pass, peek } = aQueue();
  await enqueue(1);
  queues.work('mail', ({ transaction }) => transaction(() => Promise.reject(new PermanentError('no such user'))));
  await pass();
  expect(await peek()).toMatchObject([
    { state: 'dead', attempts: 1, error: expect.stringContaining('no such user') as unknown },
  ]);
});

it('a handler chooses the time of the next attempt, but gets none after the last', async () => {
  const { queues, enqueue, pass, peek, nowMs } = aQueue();
  const runAt = new Date((await nowMs()) + 60_000);
  await enqueue(1);
  queues.work('mail', { attemptsMax: 2 }, () => Promise.reject(new RetryLaterError('busy', { runAt })));
  await pass(50_000);
  expect(await peek()).toMatchObject([{ state: 'delayed', attempts: 1, dueAtMs: runAt.getTime() }]);
  await pass(20_000);
  expect(await peek()).toMatchObject([{ state: 'dead', attempts: 2 }]);
});

it('a message that is given back spends no attempt, reports no error, and keeps its place in its group', async () => {
  const { queues, settle, pass } = aQueue();
  const [seen, errors]: [string[], unknown[]] = [[], []];
  for (const data of ['a', 'b']) await settle(queues.enqueue('mail', data, { group: 'g' }));
  queues.work<string>('mail', { attemptsMax: 1, onError: (error) => errors.push(error) }, ({ data, attempt }) => {
    if (seen.push(data + attempt) < 3) throw new RetryLaterError('rate limit', { delayMs: 100, countAttempt: false });
  });
  await pass(2_000);
  expect(seen).toEqual(['a1', 'a1', 'a1', 'b1']);
  expect(errors).toEqual([]);
});

it("a message's attempts and backoff replace the worker's", async () => {
  const { queues, settle, pass, peek } = aQueue();
  await settle(queues.enqueue('mail', 'own', { attemptsMax: 4, backoffMs: 10 }));
  await settle(queues.enqueue('mail', 'endless', { attemptsMax: Infinity }));
  await settle(queues.enqueue('mail', 'plain'));
  queues.work('mail', { attemptsMax: 1, backoffMs: HOUR_MS }, () => Promise.reject(new Error('down')));
  await pass(2_000);
  expect(await peek()).toMatchObject([
    { data: 'endless', state: 'delayed', attempts: 1 },
    { data: 'plain', state: 'dead', attempts: 1 },
    { data: 'own', state: 'dead', attempts: 4 },
  ]);
});

it.each([{}, { id: 'a' }, { group: 'g' }])(
  'runAt sets the due time of a message with %j, but not in the past',
  async (options) => {
    const { synod, queues, settle, peek, nowMs } = aQueue();
    const startMs = await nowMs();
    const runAt = new Date(startMs + HOUR_MS);
    await settle(queues.enqueue('mail', 1, { ...options, runAt }));
    await settle(synod.transaction(async (tx) => tx.enqueue('mail', 2, { runAt: new Date(0) })));
    const [past, future] = await peek();
    expect(past?.dueAtMs).toBeGreaterThanOrEqual(startMs);
    expect(future).toMatchObject({ data: 1, state: 'delayed', dueAtMs: runAt.getTime() });
  },
);

it.each([
  [{ runAt: new Date(NaN) }, 'a valid Date'],
  [{ runAt: 1_800_000_000 }, 'a valid Date'],
  [{ runAt: new Date(0), delayMs: 1 }, 'either delayMs or runAt'],
  [{ delay: 5 }, 'delayMs'],
])('the start %j is refused by an enqueue and by a retry', async (options, text) => {
  expect(() => new RetryLaterError('', options as never)).toThrow(text);
  await expect(aQueue().queues.enqueue('mail', 1, options as never)).rejects.toThrow(text);
});
