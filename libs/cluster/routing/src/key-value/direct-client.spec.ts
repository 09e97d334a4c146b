import type { Mutation } from '@synod/messages';
import { MemoryNodes } from '../testing/memory-nodes';
import { DirectClient } from './direct-client';

function writeOf(count: number): Mutation {
  const keys = Array.from({ length: count }, (_, index) => Buffer.from(`{tag}${count}/${index}`));
  const [checks, writes] = [keys.map((key) => ({ key, version: 0n })), keys.map((key) => ({ key, value: key }))];
  return { kind: 'conditional', key: keys[0] as Buffer, checks, writes };
}

it('a small write does not wait for the answer to a bulk write of its client', async () => {
  const cluster = new MemoryNodes(1);
  const { time } = cluster;
  const { router, timestamps } = cluster.client();
  const direct = new DirectClient(cluster.ports('client:1'), router, timestamps);
  const send = router.send.bind(router);
  let answerBulk!: () => void;
  const bulkAnswered = new Promise<void>((resolve) => (answerBulk = resolve));
  jest.spyOn(router, 'send').mockImplementationOnce(async (...request) => {
    const answer = await send(...request);
    await bulkAnswered;
    return answer;
  });
  const ended: number[] = [];
  const write = async (count: number) => {
    expect(await direct.mutate(writeOf(count))).toMatchObject({ outcome: 'written' });
    ended.push(count);
  };
  const bulk = write(64);
  await time.advance(100_000);
  const small = write(63);
  await time.advance(100_000);
  expect(ended).toEqual([63]);
  answerBulk();
  await time.until(Promise.all([bulk, small]));
});
