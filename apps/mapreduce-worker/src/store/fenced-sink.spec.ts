import { MemoryCluster, serveMemoryCoordinator } from '@synod/routing/testing';
import { badRecord, type Checkpoint } from '@synod/engine';
import { jobRowKey } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { FencedSink } from './fenced-sink';

const at = (cursor: string): Checkpoint => ({ cursor, counters: { seen: cursor.length }, skipped: [] });

async function bench() {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'txn-coordinator-1', 'coordinator:1');
  const { time } = cluster;
  const [client, other] = [cluster.client(), cluster.client('other:0')];
  await time.until(other.kv.put(jobRowKey('job'), 'open'));
  const open = (rank: string, prefix = 'out/') =>
    time.until(FencedSink.open(client, time, `job-m00000.${rank}`, Buffer.from(prefix)));
  const write = (sink: FencedSink, key: string, checkpoint = at(key)) => {
    sink.add(Buffer.from(key), Buffer.from('result'));
    return time.until(sink.save(checkpoint));
  };
  const stored = async () =>
    (await time.until(other.kv.scan({ prefix: 'out/' }))).rows.map(({ key }) => key.toString());
  return { time, client, other, open, write, stored };
}

it('a newer attempt resumes after the last batch, and an older attempt can neither write nor claim', async () => {
  const { open, write, stored } = await bench();
  const zombie = await open('1.9');
  await write(zombie, 'a');
  const successor = await open('2.1');
  expect(successor.resumed).toEqual(at('a'));
  await expect(write(zombie, 'b')).rejects.toThrow('a newer attempt has taken over');
  await expect(open('1.10')).rejects.toThrow('a newer attempt has taken over');
  await write(successor, 'c');
  expect(await stored()).toEqual(['out/a', 'out/c']);
});

it('a batch does not commit if the job ends after the attempt has read the fence', async () => {
  const { client, other, open, write, stored } = await bench();
  const sink = await open('1.1');
  const run = client.transactions.run.bind(client.transactions);
  const end = () => other.transaction(async (transaction) => transaction.delete(jobRowKey('job')));
  jest
    .spyOn(client.transactions, 'run')
    .mockImplementationOnce((work) => run((transaction) => work(transaction).finally(end)));
  await expect(write(sink, 'a')).rejects.toThrow('the job has ended');
  await expect(open('1.2')).rejects.toThrow('the job has ended');
  expect(await stored()).toEqual([]);
});

it('a batch that committed with an unknown outcome does not undo a later change', async () => {
  const { client, other, open, write, stored } = await bench();
  const sink = await open('1.1');
  const run = client.transactions.run.bind(client.transactions);
  jest.spyOn(client.transactions, 'run').mockImplementationOnce(async (work) => {
    await run(work);
    await other.kv.delete('out/a');
    throw new SynodError('outcome-unknown', 'the coordinator died');
  });
  await write(sink, 'a');
  await write(sink, 'b');
  expect(await stored()).toEqual(['out/b']);
});

it('an expired transaction is a fault of the machine, not of the job', async () => {
  const { client, open } = await bench();
  jest.spyOn(client.transactions, 'run').mockRejectedValue(new SynodError('expired', 'too old'));
  await expect(open('1.1')).rejects.toMatchObject({ kind: 'unavailable' });
});

it('a checkpoint may exceed the size of a value', async () => {
  const { open, write, stored } = await bench();
  const skipped = ['x', 'y', 'z'].map((id) =>
    badRecord({ id, stage: 'map', document: '', offset: 0, preview: '' }, id.repeat(400_000)),
  );
  const sink = await open('1.1');
  await write(sink, 'a', { ...at('a'), skipped: skipped.slice(0, 1) });
  await write(sink, 'b', at('b'.repeat(2 ** 21)));
  await write(sink, 'c', { ...at('c'), skipped });
  expect((await open('1.2')).resumed).toEqual({ ...at('c'), skipped });
  expect(await stored()).toEqual(['out/a', 'out/b', 'out/c']);
});

it('a batch is due by age or by size', async () => {
  const { time, open, write } = await bench();
  const sink = await open('1.1');
  await time.advance(1_000_000);
  expect(sink.due).toBe(true);
  await write(sink, 'a');
  expect(sink.due).toBe(false);
  sink.add(Buffer.from('b'), Buffer.alloc(2 ** 20));
  expect(sink.due).toBe(true);
});

it('a pair that the store cannot hold is refused with the limit', async () => {
  const { open } = await bench();
  const [prefixed, bare] = [await open('1.1'), await open('1.2', '')];
  const empty = Buffer.alloc(0);
  expect(prefixed.refusal(Buffer.alloc(1_020), Buffer.alloc(2 ** 20))).toBeUndefined();
  expect(prefixed.refusal(Buffer.alloc(1_021), empty)).toMatch('1 to 1024');
  expect(prefixed.refusal(empty, Buffer.alloc(2 ** 20 + 1))).toMatch('at most 1048576');
  expect(bare.refusal(empty, empty)).toMatch('1 to 1024');
  expect(bare.refusal(jobRowKey('job'), empty)).toMatch('reserved');
});
