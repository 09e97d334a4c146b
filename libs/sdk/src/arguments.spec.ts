import { connect, type Synod } from './sdk';
import { collect, MemoryClient } from './testing/memory-client';

/** Passes a value as plain JavaScript would, without a check of its type. */
const any = (value: unknown): never => value as never;
const inTransaction = (synod: Synod, method: string, ...args: unknown[]) =>
  synod.transaction(async (tx) => (tx as unknown as Record<string, (...all: unknown[]) => unknown>)[method]?.(...args));
const job = { input: 'in', output: 'out' };

const MISTAKES: [named: string, call: (synod: Synod) => Promise<unknown>][] = [
  ['prefx', ({ kv }) => collect(kv.entries(any({ prefx: 'a' })))],
  ['prefix is undefined', ({ kv }) => collect(kv.entries(any({ prefix: undefined })))],
  ['prefix is of type Array', ({ kv }) => collect(kv.entries({ prefix: any([]) }))],
  ['the range is null', ({ kv }) => collect(kv.entries(any(null)))],
  ['the range is of type Promise', ({ kv }) => collect(kv.entries(any(Promise.resolve('a'))))],
  ['support prefix', ({ kv }) => collect(kv.entries('', any({ prefix: 'a' })))],
  ['prefx', (synod) => synod.snapshot((snapshot) => collect(snapshot.entries(any({ prefx: 'a' }))))],
  ['the value is of type Float32Array', ({ kv }) => kv.put('k', any(new Float32Array(1)))],
  ['the value is of type DataView', ({ kv }) => kv.append('k', any(new DataView(new ArrayBuffer(1))))],
  ['the value is undefined', ({ kv }) => kv.insert('k', any(undefined))],
  ['the value has 1048577 bytes', ({ kv }) => kv.put('k', new Uint8Array(2 ** 20 + 1))],
  ['the key has 1026 bytes', ({ kv }) => kv.get('张'.repeat(342))],
  ['the key contains half', ({ kv }) => kv.get('\ud83d')],
  ['the value contains half', ({ kv }) => kv.put('k', 'cut \ud83d')],
  ['the key is 7', ({ kv }) => kv.delete(any(7))],
  ['the expected value is null', ({ kv }) => kv.compareAndSet('k', any(null), 'v')],
  ['the increment', ({ kv }) => kv.increment('k', any({ ttlMs: 5 }))],
  ['is a bigint', ({ kv }) => kv.putJson('k', { count: 1n })],
  ['options is 100', ({ kv }) => kv.put('k', 'v', any(100))],
  ['options is of type AbortSignal', ({ kv }) => kv.get('k', any(new AbortController().signal))],
  ['signal is of type', ({ kv }) => kv.get('k', { signal: any(new AbortController()) })],
  ['timeoutMs is NaN', ({ kv }) => kv.get('k', { timeoutMs: NaN })],
  ['timeoutMs is of type string', (synod) => synod.status({ timeoutMs: any('5') })],
  ['maxAgeMs is -1', ({ kv }) => kv.get('k', { maxAgeMs: -1 })],
  ['ttlMs is 0', ({ kv }) => kv.put('k', 'v', { ttlMs: 0 })],
  ...['ttl', 'TTL', 'ttlSeconds', 'ttl_ms', 'expireIn', 'EX'].map((name): (typeof MISTAKES)[number] => [
    `${name}; did you mean ttlMs`,
    ({ kv }) => kv.put('k', 'v', { [name]: 5 }),
  ]),
  ['mean timeoutMs', ({ kv }) => kv.get('k', any({ timeout: 5 }))],
  ['mean signal', ({ kv }) => kv.get('k', any({ singal: 5 }))],
  ['support lease', ({ kv }) => kv.put('k', 'v', any({ lease: {} }))],
  ['support at', ({ kv }) => kv.get('k', any({ at: 5n }))],
  ['support lease', (synod) => inTransaction(synod, 'put', 'k', 'v', { lease: 5 })],
  ['ttlMs is 0', (synod) => inTransaction(synod, 'putJson', 'k', 1, { ttlMs: 0 })],
  ['no option expiresAt', (synod) => inTransaction(synod, 'increment', 'k', 1, { expiresAt: new Date() })],
  ['ttlMs is undefined', ({ kv }) => kv.renew('k', any(undefined))],
  ['ttlMs is of type Date', ({ kv }) => kv.renew('k', any(new Date()))],
  ['or { expiresAt: date }', ({ kv }) => kv.renew('k', any({ expiresAt: undefined }))],
  ['has no field timeoutMs', ({ kv }) => kv.renew('k', any({ expiresAt: new Date(), timeoutMs: 5 }))],
  ['expiresAt is 5', ({ kv }) => kv.put('k', 'v', { expiresAt: any(5) })],
  ['expiresAt is after the year', ({ kv }) => kv.put('k', 'v', { expiresAt: new Date('9999-12-31') })],
  ['multiply Unix seconds', ({ kv }) => kv.put('k', 'v', { expiresAt: new Date(1_900_000_000) })],
  ['duration as ttlMs', ({ kv }) => kv.renew('k', { expiresAt: new Date(60_000) })],
  ['not both', ({ kv }) => kv.incrementEntry('k', 1, { ttlMs: 5, expiresAt: new Date() })],
  ['all: true', ({ kv }) => kv.deleteRange('')],
  ['support limit', ({ kv }) => kv.deleteRange('a', any({ limit: 1 }))],
  ['support ttlMs', (synod) => synod.transaction(async (tx) => tx.put('k', 'v'), any({ ttlMs: 5 }))],
  ['the key is of type Array', (synod) => inTransaction(synod, 'get', ['a', 'b'])],
  ['the work of a transaction', (synod) => synod.transaction(any({}))],
  ['attemptsMax is 0', (synod) => synod.transaction(async () => 1, { attemptsMax: 0 })],
  ['at is 5', (synod) => synod.snapshot(async () => 1, { at: any(5) })],
  ['no field condition', (synod) => synod.execute(any({ condition: [], then: [{ delete: 'k' }] }))],
  ['then[0] has no field ttlMs', (synod) => synod.execute({ then: [any({ delete: 'k', ttlMs: 5 })] })],
  ['else[0] has no field delete', (synod) => synod.execute({ else: [{ get: 'k', delete: 'k' }] })],
  ['conditions is of type Object', (synod) => synod.execute({ conditions: any({ key: 'k', exists: true }) })],
  ['conditions[0].exists', (synod) => synod.execute({ conditions: [{ key: 'k', exists: any('no') }] })],
  ['mean reducers', ({ jobs }) => jobs.run('sort', any({ ...job, reducer: 2 }))],
  ['pattern is of type RegExp', ({ jobs }) => jobs.run('grep', { ...job, pattern: any(/a/) })],
  ['words', ({ jobs }) => jobs.run('index', { ...job, words: any('ascii') })],
  ['the id of the job', ({ jobs }) => jobs.get(any({ id: 'j' }))],
  ['offset; pass the cursor', ({ kv }) => collect(kv.entries('a', any({ offset: 10 })))],
  ['skip; pass the cursor', ({ kv }) => collect(kv.entries(any({ prefix: 'a', skip: 10 })))],
  ['take; use limit', (synod) => synod.snapshot((snapshot) => collect(snapshot.entries('a', any({ take: 1 }))))],
  ['NX; for a write with a condition', ({ kv }) => kv.put('k', 'v', any({ NX: true }))],
  ['where; pass a prefix', ({ kv }) => kv.deleteRange('a', any({ where: {} }))],
  ['readOnly; use synod.snapshot', (synod) => synod.transaction(async () => 1, any({ readOnly: true }))],
  ['forUpdate; use lock', (synod) => inTransaction(synod, 'get', 'k', { forUpdate: true })],
  ['startRevision; pass a cursor', ({ kv }) => kv.watch('a', any({ startRevision: 1 })).ready],
  ['ifAvailable; use tryAcquire', ({ locks }) => locks.acquire('l', any({ ifAvailable: true }))],
  ['limit; it returns the whole list', ({ coordination }) => coordination.list('a', any({ limit: 1 }))],
  ['offset; it returns the whole list', ({ jobs }) => jobs.list(any({ offset: 1 }))],
  ['deduplication; use id', ({ queues }) => queues.enqueue('q', 1, any({ deduplication: { id: 'a' } }))],
  ['queueName; use group', (synod) => inTransaction(synod, 'enqueue', 'q', 1, { queueName: 'serial' })],
  ['limiter; use rate of queues.configure', async ({ queues }) => queues.work('q', any({ limiter: {} }), () => 1)],
  ['such as { ttlMs }', ({ kv }) => kv.put(...(['k', 'v', 'EX', 10] as unknown as [string, string]))],
  ['once for each key', (synod) => inTransaction(synod, 'delete', 'a', 'b')],
  ['connect(options) takes no argument 2', () => connect(...([{ endpoints: [] }, { user: 'ada' }] as unknown as []))],
  ['end is undefined', ({ kv }) => kv.deleteRange({ start: 'a', end: any(undefined) }, { all: true })],
  ['conditions is undefined', (synod) => synod.execute({ conditions: any(undefined), then: [{ delete: 'k' }] })],
  ['ifRevision is undefined', ({ coordination }) => coordination.put('k', 'v', { ifRevision: any(undefined) })],
  ['kv.delete has no option "ifVersion"', ({ kv }) => kv.delete('k', any({ ifVersion: 1n }))],
  ['kv.get has no option "user"', ({ kv }) => kv.get('k', any({ user: 'ada' }))],
  ['tx.delete has no option "if"', (synod) => inTransaction(synod, 'delete', 'k', { if: 'v' })],
  ['toArray has no option "limit"', ({ kv }) => kv.entries('a').toArray(...([{ limit: 1 }] as unknown as []))],
  ['the range has signal', ({ kv }) => kv.deleteRange(any({ prefix: 'a', signal: new AbortController().signal }))],
  ['no option "tls.servername"', () => connect({ tls: any({ ca: 'ca.pem', servername: 'db' }) })],
  ['user differs from credentials.user', () => connect({ user: 'bob', credentials: { user: 'ada', password: 'p' } })],
  ['port; use endpoints', () => connect(any({ port: 6379 }))],
  ['options is of type string', () => connect(any('127.0.0.1:1'))],
  ['mean endpoints', () => connect(any({ endpoint: '127.0.0.1:1' }))],
  ['endpoints is of type string', () => connect({ endpoints: any('127.0.0.1:1') })],
  ['needs TLS', () => connect({ endpoints: ['https://127.0.0.1:1'] })],
];

it.each(MISTAKES)('a mistake is refused with "%s", and nothing is sent', async (named, call) => {
  const client = new MemoryClient();
  const { end } = await client.endOf(call(client.synod));
  expect(end).toMatchObject({ kind: 'invalid-argument', message: expect.stringContaining(named) as unknown });
  expect(client.requests).toEqual([]);
});

it('text and bytes are prefixes', async () => {
  const { time, synod } = new MemoryClient();
  await time.until(Promise.all(['a/1', 'b/1'].map((key) => synod.kv.put(key, ''))));
  const lists = [
    collect(synod.kv.entries('a/')),
    collect(synod.kv.entries(Buffer.from('a/'))),
    synod.snapshot((snapshot) => collect(snapshot.entries('a/'))),
  ];
  expect(await time.until(Promise.all(lists))).toMatchObject(Array(3).fill([{ key: 'a/1' }]));
});

it('one object of options serves several calls', async () => {
  const { time, synod, warnings } = new MemoryClient();
  const shared = {
    timeoutMs: Infinity,
    signal: new AbortController().signal,
    maxAgeMs: 0,
    attemptsMax: 3,
  };
  const range = { prefix: 'k', timeoutMs: 500 };
  const use = async (): Promise<unknown[]> => {
    await synod.kv.put('k', 'v', any({ ...shared, absent: undefined }));
    await synod.kv.put('k', 'v', new AbortController());
    await synod.transaction(async (tx) => tx.put('k', 'w'), shared);
    const value = await synod.kv.get('k', any({ ...shared, ttlMs: 5 }));
    return [value, await collect(synod.kv.entries('k', shared)), await collect(synod.kv.entries(range, range))];
  };
  expect(await time.until(use())).toMatchObject(['w', [{ key: 'k' }], [{ key: 'k' }]]);
  expect(warnings).toEqual([]);
});
