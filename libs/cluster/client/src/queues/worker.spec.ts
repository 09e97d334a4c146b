import { MemoryClient } from '../testing/memory-client';

function aQueue() {
  const { cluster, time, synod } = new MemoryClient();
  cluster.finalizeUpgrade();
  cluster.oracleHasClock = true;
  const enqueue = async (...all: number[]) => {
    for (const data of all) await time.until(synod.queues.enqueue('mail', data));
  };
  return { time, synod, enqueue, pass: () => time.advance(1_000_000) };
}

it('a worker runs waiting and new messages in their order, and none runs again', async () => {
  const { time, synod, enqueue, pass } = aQueue();
  const ran: unknown[] = [];
  const work = () => synod.queues.work('mail', { concurrency: 1 }, ({ data }) => ran.push(data));
  await enqueue(1, 2);
  const worker = work();
  await pass();
  await enqueue(3);
  await pass();
  await time.until(worker.close());
  work();
  await pass();
  expect(ran).toEqual([1, 2, 3]);
  expect(await time.until(synod.queues.counts('mail'))).toMatchObject({ running: 0, dead: 0 });
});

it('a worker runs no more messages at once than its concurrency', async () => {
  const { synod, enqueue, pass } = aQueue();
  const ends: (() => void)[] = [];
  await enqueue(1, 2, 3, 4);
  synod.queues.work('mail', { concurrency: 2 }, () => new Promise<void>((end) => ends.push(end)));
  await pass();
  expect(ends).toHaveLength(2);
  ends[0]?.();
  await pass();
  expect(ends).toHaveLength(3);
});

it('a message whose last attempt fails becomes a dead letter, and the next one runs', async () => {
  const { time, synod, enqueue, pass } = aQueue();
  const ran: unknown[] = [];
  await enqueue(1, 2);
  synod.queues.work('mail', { attemptsMax: 1, onError: () => undefined }, ({ data }) => {
    if (data === 1) throw new Error('no such address');
    ran.push(data);
  });
  await pass();
  expect(ran).toEqual([2]);
  expect(await time.until(synod.queues.counts('mail'))).toMatchObject({ running: 0, dead: 1 });
});
