import { POLL_US } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { Dispatchers } from './dispatchers';
import { aRow, KEYS, LEASE, nameOf, QueueBench } from './testing/queue-bench';

const TAKE = { worker: 'other', count: 1, holdMs: 60_000 };
let queue: QueueBench;

beforeEach(() => void (queue = new QueueBench()));

it('a new message goes to the worker that has waited longest, and to no other', async () => {
  const [first, second] = [queue.take('z'), queue.take('y')];
  await queue.time.advance(1e6);
  await queue.put('a');
  expect(await queue.time.until(first)).toMatchObject({
    offers: [{ key: Buffer.from(KEYS.dueAt(0, 'a')), value: aRow('a') }],
    fence: undefined,
  });
  expect(await queue.names(second)).toEqual([]);
  expect(queue.time.monotonicUs()).toBe(POLL_US);
});

it('a worker that has stopped waiting gets no offer', async () => {
  await queue.put('a');
  const [gone, waiting] = [queue.dispatcher.take(TAKE, () => true), queue.take('w')];
  expect([await queue.names(gone), await queue.names(waiting)]).toEqual([[], ['a']]);
});

it('a second poll of a worker ends its first', async () => {
  const [first, second] = [queue.take('w'), queue.take('w')];
  await queue.put('a');
  expect([await queue.names(first), await queue.names(second)]).toEqual([[], ['a']]);
});

it('a delayed message is offered at its time, although nothing is written then', async () => {
  await queue.put('a', {}, 3_000);
  expect(await queue.names(queue.take('w'))).toEqual(['a']);
  expect(queue.time.monotonicUs() / 1e6).toBeCloseTo(3, 1);
});

it('an unused offer goes to another worker after its time', async () => {
  await queue.put('a');
  await queue.names(queue.take('slow', 1, 2_000));
  expect(await queue.names(queue.take('w'))).toEqual(['a']);
  expect(queue.time.monotonicUs()).toBeGreaterThanOrEqual(2e6);
});

it('a poll for no messages gives back the offers of that worker alone', async () => {
  for (const name of ['a', 'b']) await queue.put(name);
  for (const worker of ['stays', 'leaves']) await queue.names(queue.take(worker));
  await queue.take('leaves', 0);
  expect(await queue.names(queue.take('w', 9))).toEqual(['b']);
});

it('a count includes every write that ended before it', async () => {
  expect(queue.dispatcher.sample()).toBeUndefined();
  for (const [index, name] of ['a', 'b', 'c'].entries()) {
    await queue.put(name);
    expect((await queue.time.until(queue.dispatcher.count())).counts?.waiting).toBe(index + 1);
  }
});

it('the sampled lag grows without a write', async () => {
  await queue.put('a');
  await queue.time.until(queue.dispatcher.count());
  await queue.time.advance(300_000);
  queue.dispatcher.sample();
  await queue.time.advance(100_000);
  expect(queue.dispatcher.sample()?.lagMs).toBeGreaterThanOrEqual(300);
});

it.each([
  [undefined, 'unavailable'],
  [new SynodError('expired', 'old'), 'unavailable'],
  [new SynodError('corrupt', 'bad'), 'corrupt'],
])('a stop for the cause %s fails waiting and later polls as %s', async (cause, kind) => {
  const { dispatcher } = queue;
  const poll = queue.take('w');
  dispatcher.stop(cause);
  await expect(queue.time.until(poll)).rejects.toMatchObject({ kind });
  await expect(queue.time.until(dispatcher.take(TAKE, () => false))).rejects.toMatchObject({ kind });
});

// Invariant `one-dispatcher-per-fence`.
describe('with limits', () => {
  beforeEach(async () => {
    for (const name of ['a', 'b']) await queue.put(name);
    await queue.configure({ concurrency: 1, rate: { max: 9, perMs: 70 }, perKey: { rate: { max: 9, perMs: 80 } } });
  });

  it('a dispatcher offers only under a version of the settings that it has written', async () => {
    const before = await queue.settingsVersion();
    const { offers, fence } = await queue.time.until(queue.take('w', 9));
    expect([offers.map(nameOf), fence]).toEqual([['a'], { version: await queue.settingsVersion(), rememberMs: 80 }]);
    expect(fence?.version).not.toBe(before);
  });

  it('a second dispatcher voids the offers of the first', async () => {
    const first = await queue.time.until(queue.take('w'));
    const rival = new Dispatchers(queue.store, queue.ports).open(KEYS);
    expect(await queue.names(rival.take(TAKE, () => false))).toEqual(['a']);
    expect(await queue.settingsVersion()).toBeGreaterThan(first.fence!.version);
  });

  it('an unused offer is repeated only under a new fence', async () => {
    const first = await queue.time.until(queue.take('slow', 1, 100));
    const second = await queue.time.until(queue.take('w'));
    expect(second.offers).toEqual(first.offers);
    expect(second.fence?.version).toBeGreaterThan(first.fence!.version);
  });

  it('many waiting workers cause one write of the settings', async () => {
    const mutate = jest.spyOn(queue.store.direct, 'mutate');
    await queue.time.until(queue.dispatcher.count());
    await queue.time.until(Promise.all(['x', 'y', 'z'].map((worker) => queue.take(worker))));
    expect(mutate).toHaveBeenCalledTimes(1);
  });

  it('a failed write of the fence fails the poll, and the next poll tries again', async () => {
    jest.spyOn(queue.store.direct, 'mutate').mockRejectedValueOnce(new SynodError('overloaded', 'busy'));
    await expect(queue.names(queue.take('w'))).rejects.toMatchObject({ kind: 'overloaded' });
    expect(await queue.names(queue.take('w'))).toEqual(['a']);
  });

  it('a paused queue offers only ended leases, and writes nothing', async () => {
    await queue.configure({ paused: true });
    await queue.put('b', { lease: { token: 't', ms: 100 } });
    const version = await queue.settingsVersion();
    expect([await queue.names(queue.take('w', 9)), await queue.settingsVersion()]).toEqual([['b'], version]);
  });
});

describe('with more messages than memory', () => {
  const NAMES = 'abcdefghijkl'.split('');

  beforeEach(async () => {
    queue = new QueueBench({ itemBytes: 0, valueBytes: 0, rowsMin: 2 });
    for (const name of NAMES) await queue.put(name);
  });

  it('every message is offered once, in order', async () => {
    expect((await queue.time.until(queue.dispatcher.count())).counts).toMatchObject({ waiting: 4, capped: true });
    for (const name of NAMES) {
      expect(await queue.names(queue.take('w'))).toEqual([name]);
      await queue.acknowledge(name);
    }
    expect((await queue.time.until(queue.dispatcher.count())).counts).toMatchObject({ waiting: 0, capped: false });
  });

  it('a lease beyond the window counts for the concurrency', async () => {
    await queue.put('z', LEASE);
    await queue.configure({ concurrency: 2 });
    expect(await queue.names(queue.take('w', 9))).toEqual(['a']);
  });
});
