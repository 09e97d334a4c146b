import { aQueue } from '../testing/memory-queues';

const numbers = (count: number): number[] => [...Array(count).keys()];

it('due messages start by priority, and then in their order', async () => {
  const { queues, settle, pass } = aQueue();
  const ran: unknown[] = [];
  for (const [data, priority] of [2, undefined, -1, 2, 1].entries())
    await settle(queues.enqueue('mail', data, { priority }));
  await settle(queues.enqueue('mail', 'later', { priority: -9, delayMs: 500 }));
  queues.work('mail', ({ data }) => ran.push(data));
  await pass();
  expect(ran).toEqual([2, 1, 4, 0, 3, 'later']);
});

it('a limit on concurrency holds over all workers, while the dispatcher restarts', async () => {
  const { queues, dispatchers, enqueue, settle, pass, sleep } = aQueue();
  await settle(queues.configure('mail', { concurrency: 3 }));
  await enqueue(...numbers(20));
  const seen: number[] = [];
  let running = 0;
  for (let count = 0; count < 3; count++)
    queues.work('mail', { concurrency: 2 }, async () => {
      if (seen.push(++running) % 4 === 0) dispatchers.stopAll();
      await sleep(200);
      running--;
    });
  await pass(3_000);
  expect([seen.length, Math.max(...seen)]).toEqual([20, 3]);
});

it('a rate holds in every window, while the dispatcher restarts', async () => {
  const { queues, dispatchers, time, enqueue, settle, pass } = aQueue();
  await settle(queues.configure('mail', { rate: { max: 4, perMs: 1_000 } }));
  await enqueue(...numbers(12));
  const startsUs: number[] = [];
  for (let count = 0; count < 2; count++)
    queues.work('mail', { concurrency: 3 }, () => startsUs.push(time.monotonicUs()));
  await pass(500);
  dispatchers.stopAll();
  await pass(1_700);
  expect(startsUs).toHaveLength(12);
  expect(Math.min(...startsUs.slice(4).map((us, index) => us - startsUs[index]!))).toBeGreaterThanOrEqual(1_000_000);
});

it.each([{ concurrency: 2 }, { rate: { max: 2, perMs: 60_000 } }])(
  'a key at its limit %j holds up no other',
  async (perKey) => {
    const { queues, settle, pass, sleep } = aQueue();
    await settle(queues.configure('mail', { perKey }));
    for (const key of 'aaaaabbb---')
      await settle(queues.enqueue('mail', key, { limitKey: key === '-' ? undefined : key }));
    const ran: string[] = [];
    queues.work<string>('mail', { concurrency: 20 }, ({ data }) => ran.push(data) && sleep(5_000));
    await pass();
    expect(ran.sort().join('')).toBe('---aabb');
    await settle(queues.configure('mail', { perKey: null }));
    await pass();
    expect(ran).toHaveLength(11);
  },
);

it('no message starts between pause and resume, although the worker had fetched some in advance', async () => {
  const { queues, enqueue, settle, pass, sleep } = aQueue();
  await enqueue(...numbers(60));
  let started = 0;
  queues.work('mail', () => ++started && sleep(10));
  await pass(200);
  await settle(queues.pause('mail'));
  const waiting = 60 - started;
  await pass(6_000);
  expect(waiting).toBeGreaterThan(0);
  expect(await settle(queues.counts('mail'))).toMatchObject({ paused: true, waiting, running: 0 });
  await settle(queues.resume('mail'));
  await pass();
  expect(started).toBe(60);
});

it('an offer that arrives after the pause of a queue with limits starts nothing', async () => {
  const { queues, dispatchers, enqueue, settle, pass, sleep } = aQueue();
  const handle = dispatchers.handle.bind(dispatchers);
  let offered = 0;
  dispatchers.handle = async (...args) => {
    const answer = await handle(...args);
    if (answer.kind !== 'offers') return answer;
    offered += answer.offers.length;
    return sleep(500).then(() => answer);
  };
  await settle(queues.configure('mail', { concurrency: 1 }));
  await enqueue(1);
  let started = 0;
  queues.work('mail', () => started++);
  await pass(200);
  await settle(queues.pause('mail'));
  await pass();
  expect({ offered, started }).toEqual({ offered: 1, started: 0 });
});

it('a worker whose handler turns slow gives back what it has fetched in advance', async () => {
  const { queues, enqueue, pass, sleep } = aQueue();
  await enqueue(...numbers(30));
  const ran = new Set();
  const work = () => queues.work('mail', ({ data }) => ran.add(data) && data === 20 && sleep(60_000));
  work();
  await pass(100);
  work();
  await pass();
  expect(ran.size).toBe(30);
});

it('a dead letter expires with its data and its place', async () => {
  const { synod, queues, settle, pass, peek } = aQueue();
  await settle(queues.configure('mail', { deadLetterTtlMs: 3_000 }));
  await settle(queues.enqueue('mail', 'x'.repeat(9_000), { id: 'a', attemptsMax: 1 }));
  queues.work('mail', () => Promise.reject(new Error('no')));
  await pass(2_500);
  expect(await peek()).toMatchObject([{ state: 'dead' }]);
  await pass();
  expect((await settle(synod.stored.kv.entries('').toArray())).map(({ key }) => key.split('/')[3])).toEqual([
    'about',
    'ids',
    'settings',
  ]);
});

it('configure changes only the given settings, and refuses wrong ones by name', async () => {
  const { queues, settle } = aQueue();
  const rate = { max: 1, perMs: 2 };
  await settle(queues.pause('mail'));
  await settle(queues.configure('mail', { concurrency: 2, rate, perKey: { rate } }));
  await settle(queues.configure('mail', { rate: null, perKey: { concurrency: 1 } }));
  const wrong: [object, string][] = [
    [{ concurrency: 0 }, 'concurrency is 0'],
    [{ rate: 5 }, 'rate is 5'],
    [{ rate: { max: 1, duration: 5 } }, 'its fields are max, perMs'],
    [{ perKey: { rate: { max: 1 } } }, 'perKey.rate.perMs is undefined'],
    [{ limiter: rate }, 'use rate'],
    [{ group: 'g' }, 'has no field group'],
  ];
  for (const [changes, text] of wrong) await expect(queues.configure('mail', changes)).rejects.toThrow(text);
  expect(await settle(queues.settings('mail'))).toEqual({
    paused: true,
    concurrency: 2,
    perKey: { concurrency: 1, rate },
  });
});

it("the dispatcher's counts equal those of a scan", async () => {
  const { queues, settle, pass, sleep } = aQueue();
  queues.work('mail', { attemptsMax: 1 }, ({ data }) => (data === 0 ? Promise.reject(new Error('no')) : sleep(9_000)));
  const all = [
    {},
    {},
    {},
    { delayMs: 500 },
    { delayMs: 5_000 },
    { group: 'g' },
    { group: 'g' },
    { group: 'g', delayMs: 5_000 },
  ];
  for (const [data, options] of all.entries()) await settle(queues.enqueue('mail', data, options));
  await pass();
  for (const options of [{}, { countMax: 100 }])
    expect(await settle(queues.counts('mail', options))).toMatchObject({
      waiting: 4,
      delayed: 2,
      running: 1,
      dead: 1,
      capped: false,
      lagMs: expect.closeTo(1_000, -2) as unknown,
    });
});

it("a queue beyond the dispatcher's memory says so in its counts, and runs whole and in order", async () => {
  const { queues, enqueue, settle, pass } = aQueue({ itemBytes: 0, valueBytes: 0, rowsMin: 3 });
  await enqueue(...numbers(20));
  expect(await settle(queues.counts('mail'))).toMatchObject({ waiting: 6, capped: true });
  await enqueue(20, 21);
  expect(await settle(queues.counts('mail', { countMax: Infinity }))).toMatchObject({ waiting: 22, capped: false });
  const ran: unknown[] = [];
  queues.work('mail', ({ data }) => ran.push(data));
  await pass();
  expect(ran).toEqual(numbers(22));
  expect(await settle(queues.counts('mail'))).toMatchObject({ waiting: 0, capped: false });
});
