import type { StorageResponse } from '@synod/messages';
import { commitOf, handleOf, onePhaseOf, prepareOf } from '../../testing/requests';
import { sendTo, ShardBench } from '../../testing/shard-bench';
import { watch } from '../../testing/watch';

const MAX_AGE_US = 100_000;
const GET = { kind: 'get-recent', shard: 0, keys: [Buffer.from('0/a')], maxAgeUs: MAX_AGE_US } as const;
const FOUND = { values: [{ value: Buffer.from('1') }] };

let bench: ShardBench;
beforeEach(async () => {
  bench = new ShardBench(2);
  await bench.ask(onePhaseOf(0, { txn: 'first', writes: { '0/a': '1' } }));
});

const atFollower = (): Promise<StorageResponse> => sendTo(bench.successor(0), GET);
const expectRedirect = (): Promise<void> =>
  expect(atFollower()).rejects.toMatchObject({ kind: 'not-leader', details: { hint: 's1:2500' } });

it('a follower redirects the first get, and then answers steady gets with few requests to the leader', async () => {
  await expectRedirect();
  for (let get = 0; get < 200; get++) {
    await bench.time.advance(1_000);
    expect(await atFollower()).toMatchObject(FOUND);
  }
  expect(bench.routed).toHaveLength(4);
});

it('a partitioned follower answers until the bound has passed, and again after the partition', async () => {
  await expectRedirect();
  await bench.time.advance(MAX_AGE_US);
  bench.unreachable.add(0);
  expect(await atFollower()).toMatchObject({ ageUs: MAX_AGE_US });
  await bench.time.advance(1_000);
  bench.unreachable.clear();
  await expectRedirect();
  await bench.time.advance(1_000);
  expect(await atFollower()).toMatchObject({ ageUs: 1_000 });
});

it('a delayed read index does not make a follower fresh', async () => {
  bench.group(0).barriersHeld = true;
  await expectRedirect();
  await bench.time.advance(MAX_AGE_US);
  bench.group(0).release();
  await bench.time.advance(1_000);
  await expectRedirect();
});

// Invariant `age-within-the-bound`.
it('a follower redirects gets until it has applied the log up to its read index', async () => {
  const { leadership } = bench.successor(0);
  const lag = jest.spyOn(leadership, 'appliedThrough', 'get').mockReturnValue(bench.group(0).instance - 1);
  await expectRedirect();
  await bench.time.advance(MAX_AGE_US / 10);
  await expectRedirect();
  lag.mockRestore();
  expect(await atFollower()).toMatchObject(FOUND);
});

it('a leader gives neither a value nor a read index until a majority confirms it', async () => {
  bench.group(0).barriersHeld = true;
  const [get, index] = [watch(bench.send(GET)), watch(bench.send({ kind: 'read-index', shard: 0 }))];
  await bench.time.advance(1_000);
  expect([get.done, index.done]).toEqual([false, false]);
  bench.group(0).release();
  await bench.time.advance(1_000);
  expect([get.value, index.value]).toMatchObject([{ ...FOUND, ageUs: 0 }, { instance: 1 }]);
});

it('a follower does not return the value under the intent of a committed transaction', async () => {
  await bench.ask(prepareOf(0, { txn: 't', anchor: 1, writes: { '0/a': '2' } }));
  await bench.ask(commitOf(handleOf('t', 1)));
  await expectRedirect();
  await bench.time.advance(1_000);
  expect(await atFollower()).toMatchObject({ values: ['locked'] });
});

// Invariant `disputed-rows-are-not-served`.
it('a follower rejects a get of a disputed key', async () => {
  await expectRedirect();
  await bench.time.advance(MAX_AGE_US / 10);
  expect(await atFollower()).toMatchObject(FOUND);
  await bench.dispute(0, '0/a');
  await expect(atFollower()).rejects.toMatchObject({ kind: 'disputed' });
});
