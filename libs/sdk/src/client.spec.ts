import { getEventListeners } from 'node:events';
import { SynodError } from '@synod/runtime';
import type { CallOptions, Synod } from './sdk';
import { collect, MemoryClient } from './testing/memory-client';

type Calls = Record<string, (synod: Synod, options: CallOptions) => Promise<unknown>>;

/** Writes of the key `k`. */
const WRITES: Calls = {
  put: ({ kv }, options) => kv.put('k', 'v', options),
  putJson: ({ kv }, options) => kv.putJson('k', 1, options),
  transaction: (synod, options) => synod.transaction(async (tx) => tx.put('k', 'v'), options),
  execute: (synod, options) => synod.execute({ then: [{ put: 'k', value: 'v' }] }, options),
};
/** Calls that cannot succeed while the shards have no leader and no master runs. */
const CALLS: Calls = {
  ...WRITES,
  get: ({ kv }, options) => kv.get('k', options),
  'recent get': ({ kv }, options) => kv.getBytes('k', { ...options, maxAgeMs: 5 }),
  delete: ({ kv }, options) => kv.delete('k', options),
  insert: ({ kv }, options) => kv.insert('k', 'v', options),
  compareAndSet: ({ kv }, options) => kv.compareAndSet('k', 'v', 'w', options),
  increment: ({ kv }, options) => kv.increment('k', 1, options),
  append: ({ kv }, options) => kv.append('k', 'v', options),
  entries: ({ kv }, options) => collect(kv.entries('k', options)),
  snapshot: (synod, options) => synod.snapshot((snapshot) => snapshot.get('k'), options),
  'jobs.run': ({ jobs }, options) => jobs.run('sort', { input: 'in', output: 'out', ...options }),
  'jobs.get': ({ jobs }, options) => jobs.get('j', options),
  'jobs.list': ({ jobs }, options) => jobs.list(options),
};

async function connected(): Promise<MemoryClient> {
  const client = new MemoryClient();
  await client.time.until(client.synod.kv.put('other', ''));
  return client;
}

async function valueAfterRest({ time, synod }: MemoryClient): Promise<string | undefined> {
  await time.advance(40_000_000);
  return time.until(synod.kv.get('k'));
}

describe.each(Object.entries(CALLS))('in an outage, %s', (_name, call) => {
  it.each([70, 35_000])('fails with a definite no at a time limit of %i ms', async (timeoutMs) => {
    const client = await connected();
    client.beginOutage();
    const { end, ms } = await client.endOf(call(client.synod, { timeoutMs }));
    expect(end).toMatchObject({ kind: 'unavailable' });
    expect(ms).toBeCloseTo(timeoutMs, 0);
  });

  it('ends at once when it is aborted, and sends nothing more', async () => {
    const client = await connected();
    client.beginOutage();
    const caller = new AbortController();
    client.time.after(500_000, () => caller.abort('given up'));
    expect(await client.endOf(call(client.synod, { signal: caller.signal }))).toEqual({ end: 'given up', ms: 500 });
    const sent = client.requests.length;
    await client.time.advance(5_000_000);
    expect(client.requests).toHaveLength(sent);
    expect(getEventListeners(caller.signal, 'abort')).toEqual([]);
  });

  it('ends with close, which leaves no timer and refuses later calls', async () => {
    const client = await connected();
    client.beginOutage();
    client.time.after(500_000, () => void client.synod.close());
    expect(await client.endOf(call(client.synod, {}))).toMatchObject({ end: { kind: 'unavailable' }, ms: 500 });
    expect(client.timerCount).toBe(0);
    await expect(call(client.synod, {})).rejects.toMatchObject({ kind: 'failed-precondition' });
  });
});

describe.each(Object.entries(WRITES))('%s', (_name, write) => {
  it('writes nothing if it is aborted in the turn of the call', async () => {
    const client = await connected();
    const caller = new AbortController();
    const written = write(client.synod, { signal: caller.signal });
    caller.abort('given up');
    expect((await client.endOf(written)).end).toBe('given up');
    expect(await valueAfterRest(client)).toBeUndefined();
  });

  it('writes nothing after its time limit has ended on refused connections', async () => {
    const client = await connected();
    const revive = client.killStorage();
    await client.time.advance(1_000);
    expect((await client.endOf(write(client.synod, { timeoutMs: 900 }))).end).toMatchObject({ kind: 'unavailable' });
    revive();
    expect(await valueAfterRest(client)).toBeUndefined();
  });

  it('outlasts an outage of the oracle that is longer than every default limit', async () => {
    const client = new MemoryClient();
    const { cluster, time } = client;
    const { oracleLeader } = cluster;
    cluster.oracleLeader = 'nobody:1';
    time.after(35_000_000, () => (cluster.oracleLeader = oracleLeader));
    expect((await client.endOf(write(client.synod, { timeoutMs: 120_000 }))).end).toBe('done');
  });

  it('reports an unknown outcome if the answer is missing at the time limit', async () => {
    const client = await connected();
    client.losesAnswers = true;
    const ended = await client.endOf(write(client.synod, { timeoutMs: 300 }));
    expect(ended).toMatchObject({ end: { kind: 'outcome-unknown' }, ms: 300 });
  });

  it('does not pass on the definite no of a lost lock while it is in flight', async () => {
    const client = await connected();
    client.losesAnswers = true;
    const lock = new AbortController();
    client.time.after(100_000, () => lock.abort(new SynodError('failed-precondition', 'the lock is lost')));
    const ended = await client.endOf(write(client.synod, { signal: lock.signal }));
    expect(ended).toMatchObject({ end: { kind: 'outcome-unknown' }, ms: 100 });
  });
});

it('a batch goes on without the calls that have ended', async () => {
  const client = await connected();
  const { kv } = client.synod;
  client.time.after(1_000_000, client.beginOutage());
  const puts = [kv.put('{a}1', '', { timeoutMs: 100 }), kv.put('{a}2', '')];
  expect(await client.time.until(Promise.allSettled(puts))).toMatchObject([
    { reason: { kind: 'unavailable' } },
    { status: 'fulfilled' },
  ]);
  expect(await client.time.until(collect(kv.entries('{a}')))).toMatchObject([{ key: '{a}2' }]);
});

it('many calls on one signal share one listener and set few timers', async () => {
  const client = await connected();
  const { signal } = new AbortController();
  const puts = Array.from({ length: 500 }, (_, n) => client.synod.kv.put(`k${n}`, '', { signal, timeoutMs: 5_000 }));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  expect(client.timerCount).toBeLessThan(10);
  await client.time.until(Promise.all(puts));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

describe('a transaction whose function still runs', () => {
  it.each(['abort', 'time limit', 'close'])('ends at an %s, and never commits', async (cause) => {
    const client = await connected();
    const { time, synod } = client;
    const caller = new AbortController();
    if (cause !== 'time limit') time.after(100_000, () => (cause === 'abort' ? caller.abort() : void synod.close()));
    const options = { signal: caller.signal, timeoutMs: cause === 'time limit' ? 100 : 9_000 };
    const running = synod.transaction(async (tx) => {
      tx.put('k', 'v');
      await new Promise<void>((resolve) => time.after(500_000, resolve));
    }, options);
    expect(await client.endOf(running)).toMatchObject({ end: expect.not.stringMatching('done') as unknown, ms: 100 });
    await time.advance(5_000_000);
    expect(client.requests.filter(({ kind }) => kind.startsWith('commit'))).toEqual([]);
  });
});

it('an iteration ends at an abort or close, although rows are buffered', async () => {
  const { time, synod } = await connected();
  await time.until(Promise.all(['a1', 'a2', 'a3'].map((key) => synod.kv.put(key, ''))));
  const caller = new AbortController();
  const [aborted, closed] = [{ signal: caller.signal }, {}].map((options) =>
    synod.kv.entries('a', options)[Symbol.asyncIterator](),
  );
  await time.until(Promise.all([aborted?.next(), closed?.next()]));
  caller.abort('given up');
  await expect(aborted?.next()).rejects.toBe('given up');
  await synod.close();
  await expect(closed?.next()).rejects.toMatchObject({ kind: 'failed-precondition' });
});

it('the status reports shards without a leader within a short time limit', async () => {
  const client = await connected();
  client.beginOutage();
  expect(await client.time.until(client.synod.status({ timeoutMs: 400 }), 400_000)).toMatchObject({
    shardsWithLeader: 0,
  });
});
