import { FairQueue } from './fair-queue';

const HONEST = '10.0.0.1:1';

it.each([
  ['many connections of another host', (index: number) => `10.0.0.2:${index}`],
  ['another connection of the same host', () => '10.0.0.1:2'],
])('an honest caller goes next amid 10,000 requests from %s', async (_, attacker) => {
  const queue = new FairQueue({ runningMax: 2, waitingMax: 8 });
  const started: string[] = [];
  const run = (peer: string) => queue.run(peer, () => Promise.resolve(started.push(peer)));
  const peers = Array.from({ length: 10_001 }, (_, index) => (index === 5_000 ? HONEST : attacker(index)));
  await Promise.allSettled(peers.map(run));
  expect(started).toHaveLength(2 + 8);
  expect(started[2]).toBe(HONEST);
});

it('failed work frees its turn', async () => {
  const queue = new FairQueue({ runningMax: 1, waitingMax: 0 });
  await expect(queue.run(HONEST, () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(await queue.run(HONEST, () => Promise.resolve('done'))).toBe('done');
});
