import { silentLog } from '@synod/runtime';
import { LinkReport } from './link-report';
import { nodeCodec, nodeKey, type UnreachableNode } from './metadata';
import { Registration } from './registry';
import { ManualTime } from './testing/manual-time';
import { MemoryCoordination } from './testing/memory-coordination';

const SECOND_US = 1_000_000;
const s2: UnreachableNode = { service: 'storage-shard', nodeId: 's2' };

/** Registered node whose silent nodes the test sets. */
async function bench() {
  const [coordination, time] = [new MemoryCoordination(), new ManualTime()];
  const silent: UnreachableNode[] = [];
  const random = { below: () => 0, bytes: (length: number) => Buffer.alloc(length) };
  const ports = { coordination, clock: time, timers: time, random, log: silentLog };
  const self = { service: 'storage-shard', nodeId: 's1', incarnation: 'a', address: 's1:1' } as const;
  new Registration(ports, self, undefined, new LinkReport(time, () => silent)).start();
  await time.settle();
  const entry = () => coordination.get(nodeKey('storage-shard', 's1'))!;
  const publishedAfter = async (seconds: number) => {
    await time.advance(seconds * SECOND_US);
    return nodeCodec.decode(entry()).unreachable;
  };
  return { silent, entry, publishedAfter };
}

it('a relayed link is published at the next renewal, and withdrawn when it works again', async () => {
  const { silent, publishedAfter } = await bench();
  silent.push({ ...s2, via: 'c3' }, s2);
  expect(await publishedAfter(5)).toEqual([{ ...s2, via: 'c3' }]);
  silent.length = 0;
  expect(await publishedAfter(5)).toBeUndefined();
});

it('a node that is silent for no longer than its registration lasts changes no registration', async () => {
  const { silent, entry, publishedAfter } = await bench();
  const { modRevision } = entry();
  silent.push(s2);
  await publishedAfter(10);
  silent.length = 0;
  await publishedAfter(10);
  expect(entry().modRevision).toBe(modRevision);
  silent.push(s2);
  expect(await publishedAfter(17)).toEqual([s2]);
});

it('a node that reaches nobody still has a valid registration', async () => {
  const { silent, publishedAfter } = await bench();
  silent.push(...Array.from({ length: 100 }, (_, index) => ({ ...s2, nodeId: `n${index}` })));
  expect(await publishedAfter(17)).toHaveLength(32);
});
