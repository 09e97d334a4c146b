import { aQueue } from '../testing/memory-queues';

it('a purge that fails halfway says so, and the next one does the rest', async () => {
  const { client, synod, queues, settle } = aQueue();
  await settle(Promise.all(Array.from({ length: 250 }, (_, data) => queues.enqueue('mail', data))));
  const { transactions } = synod.store;
  const run = transactions.run.bind(transactions);
  let endOutage = (): void => undefined;
  jest
    .spyOn(transactions, 'run')
    .mockImplementationOnce((...args) => run(...args).finally(() => (endOutage = client.beginOutage())));
  await expect(settle(queues.purge('mail', { timeoutMs: 5_000 }))).rejects.toMatchObject({
    kind: 'outcome-unknown',
    message: expect.stringContaining('purged 200 or more') as unknown,
  });
  await expect(settle(queues.purge('mail', { timeoutMs: 5_000 }))).rejects.toMatchObject({ kind: 'unavailable' });
  endOutage();
  expect(await settle(queues.purge('mail'))).toBe(50);
});

it.each([undefined, { state: undefined }, { id: undefined }, { state: 'waiting', id: undefined }])(
  'the selection %p is refused',
  async (choice) => {
    const { queues, enqueue, settle, peek } = aQueue();
    await enqueue(1);
    for (const call of choice === undefined ? (['retry', 'purge'] as const) : (['peek', 'retry', 'purge'] as const))
      await expect(settle<unknown>(queues[call]('mail', choice as never))).rejects.toThrow('is undefined');
    expect(await peek()).toHaveLength(1);
  },
);

it.each([{}, { gt: '' }, ['a'], null].map((id) => [id]))('the id %j from a request is refused', async (given) => {
  const { queues } = aQueue();
  const id = given as never;
  for (const call of ['peek', 'retry', 'purge'] as const)
    await expect(queues[call]('mail', { id })).rejects.toThrow('id is');
  for (const call of ['get', 'cancel', 'result'] as const)
    await expect(queues[call]('mail', id)).rejects.toThrow('id is');
});

it('a list counts many queues, and keeps their order', async () => {
  const { queues, settle } = aQueue();
  const names = Array.from({ length: 50 }, (_, index) => `q${10 + index}`);
  await settle(Promise.all(names.map((name) => queues.enqueue(name, 1))));
  expect(await settle(queues.list())).toMatchObject(names.map((name) => ({ name, waiting: 1 })));
});

it('a list starts no dispatcher for a queue of which only the name is left', async () => {
  const { queues, dispatchers, settle, pass } = aQueue();
  const worker = queues.work('mail', () => undefined);
  await pass();
  await settle(worker.close());
  const counts = await settle(queues.counts('mail'));
  dispatchers.stopAll();
  await pass();
  expect(await settle(queues.list())).toEqual([counts]);
  expect(dispatchers.all).toHaveLength(0);
});

it.each([{}, { state: 'waiting' }, { id: 'a' }] as const)('a purge of %j frees the id', async (choice) => {
  for (const options of [{ id: 'a' }, { id: 'a', group: 'g' }]) {
    const { queues, settle } = aQueue();
    await settle(queues.enqueue('mail', 1, options));
    expect(await settle(queues.purge('mail', choice))).toBe(1);
    expect(await settle(queues.enqueue('mail', 2, options))).toEqual({ id: 'a', duplicate: false });
  }
});

it('a purge frees the id of a dead letter, but no id whose latest message is done', async () => {
  const { queues, settle, pass } = aQueue();
  const worker = queues.work('mail', { attemptsMax: 1 }, ({ data }) => {
    if (data === 'fails') throw new Error('no');
  });
  await settle(queues.enqueue('mail', 'works', { id: 'done' }));
  for (const id of ['dead', 'replaced']) await settle(queues.enqueue('mail', 'fails', { id }));
  await pass();
  await settle(queues.enqueue('mail', 'works', { id: 'replaced', replace: true }));
  await pass();
  await settle(worker.close());
  expect(await settle(queues.purge('mail'))).toBe(2);
  const again = await settle(Promise.all(['done', 'dead', 'replaced'].map((id) => queues.enqueue('mail', 1, { id }))));
  expect(again.filter(({ duplicate }) => duplicate).map(({ id }) => id)).toEqual(['done', 'replaced']);
});
