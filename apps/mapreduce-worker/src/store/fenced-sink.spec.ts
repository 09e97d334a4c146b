import { badRecord, type Checkpoint } from '@synod/engine';
import { jobRowKey } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { MemoryCluster, serveMemoryCoordinator } from '@synod/store-client/testing';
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
  await write(sink, 'c', { ...at('c'), skipped });
  expect((await open('1.2')).resumed).toEqual({ ...at('c'), skipped });
  expect(await stored()).toEqual(['out/a', 'out/c']);
});

describe('a checkpoint inside a call', () => {
  const checkpoint = { ...at('a'), ahead: { count: 3, keysSum: 4, valuesSum: 5 } };
  /** Frozen sample of format 2. A worker of format 1 fails on it only as long as it has no `counters` beside the cursor. */
  const SAMPLE =
    '{"holder":{"epoch":1,"counter":1},"batches":1,"checkpoint":{"cursor":"a","format":2,"inside":{"counters":{"seen":1},"ahead":{"count":3,"keysSum":4,"valuesSum":5}},"skippedCount":0}}';
  const KEY = jobRowKey('job', 'm00000');

  it('is stored as the frozen sample, and read from it', async () => {
    const { time, other, open, write } = await bench();
    await write(await open('1.1'), 'a', checkpoint);
    expect(String((await time.until(other.transactions.run((it) => it.getMany([KEY])))).value[0])).toBe(SAMPLE);
    expect((await open('1.2')).resumed).toEqual(checkpoint);
  });

  it('of a later format sends the task to another worker', async () => {
    const { time, other, open } = await bench();
    await time.until(other.kv.put(KEY, SAMPLE.replace('"format":2', '"format":3')));
    await expect(open('1.2')).rejects.toMatchObject({ kind: 'unavailable' });
  });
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

describe('a job that rewrites its input', () => {
  async function rewriting(...names: string[]) {
    const { time, client, other } = await bench();
    for (const name of names) await time.until(other.kv.put(name, 'old'));
    const { value: snapshotTs } = await time.until(other.transactions.run(async ({ readTs }) => String(readTs)));
    const rewrite = { snapshotTs, prefixes: [Buffer.from('in/').toString('base64')] };
    const open = (rank: string) =>
      time.until(FencedSink.open(client, time, `job-m00000.${rank}`, Buffer.alloc(0), rewrite));
    const write = (sink: FencedSink, keys: string[]) => {
      for (const key of keys) sink.add(Buffer.from(key), Buffer.from('result'));
      return time.until(sink.save(at('x')));
    };
    const values = async (keys: string[]) =>
      (await time.until(other.transactions.run((transaction) => transaction.getMany(keys)))).value.map((it) =>
        it?.toString(),
      );
    return { time, client, other, open, write, values };
  }

  it('leaves changed keys of the input alone, and a later attempt knows them', async () => {
    const { time, other, open, write, values } = await rewriting('in/same', 'in/edited', 'in/deleted');
    for (const key of ['in/edited', 'in/created', 'outside']) await time.until(other.kv.put(key, 'newer'));
    await time.until(other.kv.delete('in/deleted'));
    const keys = ['in/edited', 'in/deleted', 'in/created', 'in/same', 'in/new', 'outside'];
    await write(await open('1.1'), keys.slice(0, 1));
    const sink = await open('1.2');
    await write(sink, keys.slice(1));
    expect(await values(keys)).toEqual(['newer', undefined, 'newer', 'result', 'result', 'result']);
    expect(sink.leftAlone).toEqual({ count: 3, keys: keys.slice(0, 3) });
  });

  it('commits the other keys although one changes just before each commit', async () => {
    const { client, other, open, write, values } = await rewriting('in/hot', 'in/cold');
    const sink = await open('1.1');
    const run = client.transactions.run.bind(client.transactions);
    jest
      .spyOn(client.transactions, 'run')
      .mockImplementationOnce((work) =>
        run((transaction) => work(transaction).finally(() => other.kv.put('in/hot', 'newer'))),
      );
    await write(sink, ['in/hot', 'in/cold']);
    expect(await values(['in/hot', 'in/cold'])).toEqual(['newer', 'result']);
    expect(sink.leftAlone).toEqual({ count: 1, keys: ['in/hot'] });
  });

  it('fits the largest batch into one transaction', async () => {
    const { open, write, values } = await rewriting();
    await write(
      await open('1.1'),
      Array.from({ length: 499 + 5_000 }, (_, index) => `in/${index}`),
    );
    expect(await values(['in/5498'])).toEqual(['result']);
  });
});
