import { HOLD_MS_MAX, TAKE_COUNT_MAX } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { QueueBench } from './testing/queue-bench';

const TAKE = { kind: 'take', queue: 'q', worker: 'w', count: TAKE_COUNT_MAX, holdMs: HOLD_MS_MAX } as const;

it.each([
  { queue: '' },
  { queue: 'é'.repeat(51) },
  { worker: '' },
  { worker: 'w'.repeat(65) },
  { count: TAKE_COUNT_MAX + 1 },
  { holdMs: 0 },
  { holdMs: HOLD_MS_MAX + 1 },
])('a request with %j is refused, and starts no dispatcher', async (fields) => {
  const { dispatchers, time } = new QueueBench();
  const answer = dispatchers.handle({ ...TAKE, ...fields }, () => false);
  await expect(time.until(answer)).rejects.toMatchObject({ kind: 'invalid-argument' });
  expect(dispatchers.all.length).toBe(0);
});

it('queues of one name in two namespaces share no messages', async () => {
  const queue = new QueueBench();
  await queue.put('a');
  const answers = [{ ...TAKE, namespace: 'shop' }, TAKE].map((take) => queue.dispatchers.handle(take, () => false));
  expect(await queue.time.until(Promise.all(answers))).toMatchObject([{ offers: [] }, { offers: [{}] }]);
});

it('a stopped dispatcher is replaced, and its end leaves its successor in place', async () => {
  const queue = new QueueBench();
  const first = queue.dispatcher;
  queue.dispatchers.stopAll();
  const second = queue.dispatcher;
  await queue.time.until(first.stopped);
  expect([second === first, second === queue.dispatcher]).toEqual([false, true]);
});

it('a dispatcher ends ten minutes after its last use', async () => {
  const { dispatchers, time } = new QueueBench();
  for (const name of ['idle', 'used']) dispatchers.open(new QueueKeys(name));
  await time.advance(2e6);
  dispatchers.open(new QueueKeys('used'));
  await time.advance(599e6);
  dispatchers.stopIdle();
  await time.settle();
  expect(dispatchers.all.map(({ keys }) => keys.queue)).toEqual(['used']);
});
