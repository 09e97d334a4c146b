import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { builtProgram, eventually, IN_CAMPAIGN, whereInstalled } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { connect, type CoordinationChange, type Lease, type Lock, LockBusyError, type Synod } from '@synod/sdk';
import { startCluster, type TestCluster } from '../src/start-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const LOCK = serviceDefinition('v3lockpb.Lock');
const ELECTION = serviceDefinition('v3electionpb.Election');
const PATIENT = { deadlineMs: 120_000 };
/** Options under which a busy machine ends neither a lease nor a call. */
const LASTING = { ttlMs: 300_000, timeoutMs: 120_000 };

let cluster: TestCluster;
let address: string;
let ada: Synod;
let bea: Synod;
/** Connection for the calls of other etcd clients. */
const channels = new GrpcChannels();
const connectAgain = (): Promise<Synod> => connect({ endpoints: cluster.endpoints });

beforeAll(async () => {
  cluster = await startCluster({ program: builtProgram('cli') });
  [address = ''] = cluster.endpoints;
  [ada, bea] = await Promise.all([connectAgain(), connectAgain()]);
});
afterAll(async () => {
  channels.close();
  await Promise.all([ada.close(), bea.close()]);
  await cluster.stop();
});

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));
const aborted = ({ signal }: Pick<Lock, 'signal'>): Promise<unknown> =>
  signal.aborted ? Promise.resolve() : once(signal, 'abort');
const grant = async (): Promise<string> =>
  (await channels.callUnary(address, LEASE.LeaseGrant, { TTL: 300 }, PATIENT)).ID;
const revoke = (ID: string): Promise<unknown> => channels.callUnary(address, LEASE.LeaseRevoke, { ID }, PATIENT);

function queued(name: string, count: number): Promise<unknown> {
  return eventually(
    `${count} keys of ${name}`,
    async () => (await ada.coordination.list(`${name}/`)).length === count || undefined,
  );
}

async function take(changes: AsyncIterable<CoordinationChange>, count: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const { entry } of changes) if (keys.push(entry.key) === count) break;
  return keys;
}

describe('a busy lock', () => {
  it('tryAcquire and a time limit of 0 take only a free lock', async () => {
    const lock = await ada.locks.acquire('try', { timeoutMs: 0 });
    expect(await bea.locks.tryAcquire('try')).toBeUndefined();
    expect(await ada.locks.tryAcquire('try')).toBeUndefined();
    await lock.release();
    await using next = await bea.locks.tryAcquire('try');
    expect(next?.fencingToken).toBeGreaterThan(lock.fencingToken);
  });

  it('the error names the lock and its holder, and the waiter leaves the queue', async () => {
    const before = Date.now();
    await ada.locks.acquire('report', LASTING);
    const error = (await bea.locks.acquire('report', { timeoutMs: 0 }).catch((each: unknown) => each)) as LockBusyError;
    expect(error).toBeInstanceOf(LockBusyError);
    expect(error).toMatchObject({ kind: 'busy', lock: 'report', holder: { host: hostname(), pid: process.pid } });
    expect(error.holder?.since.getTime()).toBeGreaterThanOrEqual(before);
    expect(error.message).toContain(`the lock "report" is held by process ${process.pid}`);
    await expect(ada.locks.acquire('report', { ...LASTING, timeoutMs: 50 })).rejects.toMatchObject({ kind: 'busy' });
    await queued('report', 1);
  });

  it('the error of an election names the value of the leader', async () => {
    await ada.coordination.elect('board', 'ada');
    await expect(bea.coordination.elect('board', 'bea', { timeoutMs: 0 })).rejects.toThrow(
      'the leadership "board" is held by "ada"',
    );
  });

  it('waiters of several clients get the lock in the order of their arrival', async () => {
    const first = await ada.locks.acquire('order', LASTING);
    const order: number[] = [];
    const turns: Promise<unknown>[] = [];
    for (const [index, synod] of [ada, bea, bea, ada].entries()) {
      turns.push(synod.locks.with('order', LASTING, () => Promise.resolve(order.push(index))));
      await queued('order', index + 2);
    }
    await first.release();
    await Promise.all(turns);
    expect(order).toEqual([0, 1, 2, 3]);
  });
});

describe('names', () => {
  it('a lock or an election waits neither for keys nor for other names', async () => {
    await using lease = await ada.coordination.lease();
    await ada.coordination.put('users/admin', 'ada');
    await ada.coordination.put('users/beef', 'with a lease', { lease });
    await ada.locks.acquire('users/1');
    await (await bea.locks.acquire('users', { timeoutMs: 0 })).release();
    await (await bea.coordination.elect('users', 'bea', { timeoutMs: 0 })).resign();
    expect(await ada.coordination.get('users/admin')).toMatchObject({ value: 'ada' });
  });

  // The SDK of version 0.2.0 makes these calls.
  it.each([
    [
      'Lock',
      async (name: Buffer, lease: string) =>
        (await channels.callUnary(address, LOCK.Lock, { name, lease }, PATIENT)).header?.revision,
      (name: string) => ada.locks.acquire(name, LASTING),
    ],
    [
      'Election',
      async (name: Buffer, lease: string) =>
        (await channels.callUnary(address, ELECTION.Campaign, { name, lease }, PATIENT)).leader?.rev,
      (name: string) => ada.coordination.elect(name, '', LASTING),
    ],
  ])(
    'holders of the service %s and of the SDK exclude each other, and their tokens grow',
    async (name, older, newer) => {
      const [first, third] = [await grant(), await grant()];
      const tokens = [BigInt((await older(Buffer.from(name), first)) ?? 0)];
      expect(await ada.locks.tryAcquire(name)).toBeUndefined();
      const second = newer(name);
      await queued(name, 2);
      const last = older(Buffer.from(name), third).then((token) => tokens.push(BigInt(token ?? 0)));
      await queued(name, 3);
      await revoke(first);
      const held = await second;
      await queued(name, 2);
      expect(tokens.push(held.fencingToken)).toBe(2);
      await held[Symbol.asyncDispose]();
      await last;
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => Number(a - b)));
      await revoke(third);
    },
  );
});

whereInstalled('etcdctl', 'etcdctl lock', () => {
  it('etcdctl and the SDK exclude each other', async () => {
    const lock = await ada.locks.acquire('shell', LASTING);
    const etcdctl = spawn('etcdctl', ['--endpoints', address, '--dial-timeout=20s', 'lock', 'shell'], {
      env: { ...process.env, ETCDCTL_API: '3' },
    });
    try {
      let holds = false;
      const held = once(etcdctl.stdout, 'data').then(() => (holds = true));
      await queued('shell', 2);
      const next = ada.locks.acquire('shell', LASTING);
      await queued('shell', 3);
      expect(holds).toBe(false);
      await lock.release();
      await held;
      await expect(bea.locks.acquire('shell', { timeoutMs: 0 })).rejects.toThrow('held by a client with the lease');
      etcdctl.kill('SIGINT');
      await (await next).release();
    } finally {
      etcdctl.kill('SIGKILL');
    }
  });
});

describe('a lost lock', () => {
  it('every signal reads the clock after a blocked event loop, and `with` rejects', async () => {
    await using synod = await connectAgain();
    const options = { ttlMs: 3_000 };
    const others = [
      await synod.coordination.lease(options),
      await synod.coordination.elect('stalled-chair', '', options),
    ];
    const work = synod.locks.with('stalled', options, ({ signal }) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, options.ttlMs);
      expect(() => signal.throwIfAborted()).toThrow('the lock "stalled" was lost');
      expect(others.map((each) => each.signal.aborted)).toEqual([true, true]);
      return Promise.resolve();
    });
    await expect(work).rejects.toMatchObject({ name: 'SynodError', kind: 'failed-precondition' });
    await synod.locks.with('stalled', () => Promise.resolve());
  });

  it.each([
    ['key is deleted', (key: string) => bea.coordination.delete(key)],
    ['key is overwritten', (key: string) => bea.coordination.put(key, 'mine')],
    ['lease is revoked', async (key: string) => revoke(String((await bea.coordination.get(key))?.lease))],
  ])('a holder learns that its %s, and a waiter goes on', async (name, harm) => {
    await using synod = await connectAgain();
    const lock = await synod.locks.acquire(name, LASTING);
    const [{ key } = { key: '' }] = await bea.coordination.list(`${name}/`);
    const next = synod.locks.acquire(name, LASTING);
    await queued(name, 2);
    await harm(key);
    await aborted(lock);
    expect((await next).signal.aborted).toBe(false);
  });

  it('`with` resolves if the work has released the lock itself', async () => {
    expect(await ada.locks.with('early', (lock) => lock.release().then(() => 'done'))).toBe('done');
  });
});

it('close releases everything, ends waits and loops, and refuses later calls', async () => {
  const synod = await connectAgain();
  const lease = await synod.coordination.lease(LASTING);
  await synod.coordination.put('closing/key', '', { lease });
  const held = [
    lease,
    await synod.locks.acquire('closing/lock', LASTING),
    await synod.coordination.elect('closing/chair', '', LASTING),
  ];
  const waiter = synod.locks.acquire('closing/lock').catch((error: unknown) => error);
  const loop = take(await synod.coordination.watch('quiet/'), 1);
  await queued('closing', 4);
  await synod.close();
  expect(held.map(({ signal }) => signal.aborted)).toEqual([true, true, true]);
  expect([await waiter, await loop]).toMatchObject([{ kind: 'failed-precondition' }, []]);
  await queued('closing', 0);
  await expect(synod.locks.tryAcquire('closing/lock')).rejects.toMatchObject({ kind: 'failed-precondition' });
});

describe('calls', () => {
  it('a write that is aborted before it has left is never sent', async () => {
    const aborter = new AbortController();
    const put = ada.coordination.put('unsent', '', { signal: aborter.signal });
    aborter.abort(new Error('never mind'));
    await expect(put).rejects.toThrow('never mind');
    await ada.coordination.put('sent', '');
    expect(await ada.coordination.get('unsent')).toBeUndefined();
  });

  it('an aborted waiter leaves the queue', async () => {
    await ada.locks.acquire('patience', LASTING);
    const aborter = new AbortController();
    const waiters = times(20, () => bea.locks.acquire('patience', { signal: aborter.signal }).catch(String));
    await queued('patience', 21);
    aborter.abort(new Error('enough'));
    expect(new Set(await Promise.all(waiters))).toEqual(new Set(['Error: enough']));
    await queued('patience', 1);
  });

  const wrong = <T>(value: unknown): T => value as T;
  it.each<[string, () => Promise<unknown>]>([
    ['name', () => ada.locks.acquire(wrong(['a', 'b']))],
    ['name', () => ada.locks.tryAcquire('\ud83d')],
    ['work', () => ada.locks.with('a', {}, wrong(undefined))],
    [
      'options',
      () =>
        ada.locks.with(
          'a',
          wrong(() => undefined),
          wrong({ ttlMs: 60_000 }),
        ),
    ],
    ['ttlMs', () => ada.locks.acquire('a', { ttlMs: wrong('5000') })],
    ['ttlMs', () => ada.coordination.lease({ ttlMs: Infinity })],
    ['ttlMs', () => ada.coordination.put('a', '', wrong({ ttlMs: 5_000 }))],
    ['value', () => ada.coordination.elect('a', wrong({ ttlMs: 5_000 }))],
    ['value', () => ada.coordination.put('a', wrong(new Float32Array(1)))],
    ['lease', () => ada.coordination.put('a', '', { lease: wrong<Lease>(7n) })],
    ['ifRevision', () => ada.coordination.put('a', '', { ifRevision: -1n })],
    ['ifRevision', () => ada.coordination.delete('a', wrong({ ifRevision: 1n }))],
    ['fromRevision', () => ada.coordination.watch('a', { fromRevision: wrong('now') })],
    ['prefix', () => ada.coordination.list(wrong({ prefix: 'a' }))],
    ['too large', () => ada.coordination.put('a', Buffer.alloc(2 << 20))],
    ['value', () => ada.coordination.put('a', Buffer.alloc(20 << 20))],
    ['too large', () => ada.locks.acquire('a'.repeat(2_000))],
  ])('a wrong argument is invalid, and the error says "%s"', async (word, call) => {
    await expect(call()).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringContaining(word) as string,
    });
  });

  it('no buffer is shared with the caller', async () => {
    const value = Buffer.from('before');
    const put = ada.coordination.put('shared', value);
    value.fill(0);
    await put;
    expect(await ada.coordination.get('shared')).toMatchObject({ value: 'before' });
  });

  it('a list that exceeds a message comes in pages, also if small values precede large ones', async () => {
    const keys = times(120, (index) => `pages/${100 + index}`);
    for (const [index, key] of keys.entries()) await ada.coordination.put(key, Buffer.alloc(index < 100 ? 1 : 1 << 20));
    expect((await ada.coordination.list('pages/', LASTING)).map(({ key }) => key)).toEqual(keys);
  });
});

describe('a watch', () => {
  it('goes on where its loop was left, even within one revision', async () => {
    const changes = await ada.coordination.watch('loop/');
    const success = ['a', 'b', 'c'].map((name) => ({ requestPut: { key: Buffer.from(`loop/${name}`) } }));
    await channels.callUnary(address, KV.Txn, { success }, PATIENT);
    expect(await take(changes, 1)).toEqual(['loop/a']);
    await bea.coordination.put('loop/d', '');
    expect(await take(changes, 3)).toEqual(['loop/b', 'loop/c', 'loop/d']);
  });

  it('loses nothing while its reader is too slow', async () => {
    const changes = await ada.coordination.watch('slow/');
    const keys = times(12, (index) => `slow/${index}`);
    for (const key of keys) await ada.coordination.put(key, Buffer.alloc(1 << 20));
    expect(await take(changes, keys.length)).toEqual(keys);
  });

  it('reports compacted changes in every loop', async () => {
    const fromRevision = (await ada.coordination.put('compacted/a', '')) ?? 0n;
    await channels.callUnary(
      address,
      KV.Compact,
      { revision: String(await ada.coordination.put('compacted/b', '')) },
      PATIENT,
    );
    const changes = await ada.coordination.watch('compacted/', { fromRevision });
    await expect(take(changes, 1)).rejects.toThrow('were compacted');
    await expect(take(changes, 1)).rejects.toThrow('were compacted');
  });
});

describe('one client', () => {
  // Both numbers exceed the calls that a member serves at a time.
  const COUNT = IN_CAMPAIGN ? 10_000 : 1_500;

  it('holds very many locks with one lease', async () => {
    await using synod = await connectAgain();
    const locks = await Promise.all(times(COUNT, (index) => synod.locks.acquire(`many/${index}`, LASTING)));
    const keys = await bea.coordination.list('many/', LASTING);
    expect(keys).toHaveLength(COUNT);
    expect(new Set(keys.map(({ lease }) => lease)).size).toBe(1);
    expect(locks.some(({ signal }) => signal.aborted)).toBe(false);
  });

  it.each([
    { limit: 'no time limit', options: { ttlMs: LASTING.ttlMs }, placeCount: COUNT },
    { limit: 'a time limit', options: LASTING, placeCount: 3 },
  ])('has very many watches and waiters with $limit, while the holder releases and others work', async (waiting) => {
    await using synod = await connectAgain();
    const lock = await bea.locks.acquire('crowd', LASTING);
    const order: number[] = [];
    const waiters = times(COUNT, (index) =>
      synod.locks.acquire('crowd', waiting.options).then(async (held) => order.push(index) < 50 && held.release()),
    );
    const ended = Promise.allSettled(waiters);
    const watches = await Promise.all(
      times(COUNT, (index) => synod.coordination.watch(`watched/${index}/`, { timeoutMs: LASTING.timeoutMs })),
    );
    await queued('crowd', waiting.placeCount + 1);
    await lock.release();
    await bea.coordination.put(`watched/${COUNT - 1}/key`, '');
    expect(await take(watches[COUNT - 1]!, 1)).toEqual([`watched/${COUNT - 1}/key`]);
    await waiters[49];
    expect(order).toEqual(times(50, (index) => index));
    await synod.close();
    await ended;
  });

  it('has more leases than calls at a time, and close revokes them', async () => {
    const synod = await connectAgain();
    const leases = await Promise.all(times(200, () => synod.coordination.lease(LASTING)));
    await Promise.all(leases.map((lease, index) => synod.coordination.put(`leases/${index}`, '', { lease })));
    await Promise.all(leases.slice(1).map((lease) => lease.revoke()));
    await queued('leases', 1);
    await synod.close();
    await queued('leases', 0);
  });

  it('that fills a member with calls of the service Lock displaces nobody', async () => {
    const flood = new GrpcChannels();
    const [holder, waiter] = [await grant(), await grant()];
    const request = (lease: string) => ({ name: Buffer.from('flood'), lease });
    await channels.callUnary(address, LOCK.Lock, request(holder), PATIENT);
    const waiters = times(1_100, () => flood.callUnary(address, LOCK.Lock, request(waiter), PATIENT));
    // This call follows the others on their connection.
    await flood.callUnary(address, KV.Range, { key: Buffer.from('flood') }, PATIENT);
    await revoke(holder);
    await Promise.all(waiters).finally(() => flood.close());
  });
});
