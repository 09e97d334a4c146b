import { readFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, finished, whereInstalled, WORKSPACE } from '@synod/harness';
import { fixedPorts } from '@synod/launcher';
import { serviceDefinition, type storageV1 } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { connect, type Entry, openClient, type Synod } from '@synod/sdk';
import { Place, type ReadyLine, REPLICATED_STORE } from './test-cluster';

const { DeleteRange, Get, Mutate, Scan } = serviceDefinition('synod.storage.v1.Storage');
const TXN = serviceDefinition('synod.txn.v1.TransactionCoordinator');
const DEADLINE = { deadlineMs: 60_000 };
const MIB = Buffer.alloc(1 << 20, 'v');
const LONG_KEY = Buffer.alloc(1_025, 'k');
const LONG_VALUE = Buffer.alloc(MIB.length + 1);
const INVALID_ARGUMENT = 3;

const channels = new GrpcChannels();
let place: Place;
let ready: ReadyLine;
let synod: Synod;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(REPLICATED_STORE);
  synod = await connect({ endpoints: ready.consensus });
});
afterAll(async () => {
  await synod.close();
  channels.close();
  await place.remove();
});

describe('a thin client', () => {
  const mutate = async (mutations: storageV1.Mutation[], node = ready.storage[0] ?? '') =>
    (await channels.callUnary(node, Mutate, { mutations }, DEADLINE)).results;

  it('reads and writes one key through all three nodes, although only one leads its shard', async () => {
    const key = Buffer.from('forwarded');
    const values: unknown[] = [];
    for (const node of ready.storage) {
      const [result] = await mutate([{ key, increment: 1 }], node);
      const { value, version } = await channels.callUnary(node, Get, { key }, DEADLINE);
      expect(result).toMatchObject({ written: true, version });
      values.push(value?.toString());
    }
    expect(values).toEqual(['1', '2', '3']);
  });

  // store-watch.e2e.spec.ts runs the command with Watch, which never ends.
  it('runs the grpcurl commands of docs/develop/keys.md, with buf', async () => {
    const text = readFileSync(path.join(WORKSPACE, 'docs/develop/keys.md'), 'utf8');
    const answers: unknown[] = [];
    for (const [, data = '', method] of text.matchAll(
      /^grpcurl -plaintext -d '(\S+)' 127\.0\.0\.1:2500 (\S+)(?<!Watch)$/gm,
    )) {
      const args = [
        'curl',
        '--protocol',
        'grpc',
        '--http2-prior-knowledge',
        '-d',
        data,
        `http://${ready.storage[0]}/${method}`,
      ];
      answers.push(JSON.parse((await finished(path.join(WORKSPACE, 'node_modules/.bin/buf'), args)).output));
    }
    expect(answers).toMatchObject([{ results: [{ written: true, number: '1' }] }, { value: btoa('1') }]);
  });

  whereInstalled('grpcurl', 'the grpcurl commands of docs/develop/keys.md', () => {
    it('work as they stand', async () => {
      const text = readFileSync(path.join(WORKSPACE, 'docs/develop/keys.md'), 'utf8');
      const answers: unknown[] = [];
      for (const [, data = '', port, method = ''] of text.matchAll(
        /^grpcurl -plaintext -d '(\S+)' \S+:(\d+) (\S+)(?<!Watch)$/gm,
      )) {
        const [address = ''] = port === '2500' ? ready.storage : ready.coordinators;
        answers.push(JSON.parse((await finished('grpcurl', ['-plaintext', '-d', data, address, method])).output));
      }
      expect(answers).toMatchObject([
        { results: [{ written: true }] },
        { value: expect.any(String) as string },
        { succeeded: true },
      ]);
    });
  });

  it('scans in reverse, and continues at the cursor of the SDK', async () => {
    await Promise.all(['a', 'b', 'c'].map((name) => synod.kv.put(`thin/${name}`, name)));
    const first = synod.kv.entries('thin/', { limit: 1, reverse: true });
    await first.toArray();
    const request = { prefix: Buffer.from('thin/'), reverse: true, keysOnly: true, cursor: first.cursor ?? '' };
    const rows = ['thin/b', 'thin/a'].map((each) => ({ key: Buffer.from(each), value: Buffer.alloc(0) }));
    expect(await channels.callUnary(ready.storage[0] ?? '', Scan, request, DEADLINE)).toMatchObject({
      rows,
      cursor: '',
    });
  });

  it('increments in transactions, and a locking read moves the snapshot past a later write', async () => {
    const [node = ''] = ready.coordinators;
    const key = Buffer.from('thin-counter');
    const { transaction } = await channels.callUnary(node, TXN.Begin, {}, DEADLINE);
    await channels.callUnary(node, TXN.Execute, { then: [{ increment: { key, by: 5 } }] }, DEADLINE);
    expect(
      (await channels.callUnary(node, TXN.Get, { transaction, key, lock: true }, DEADLINE)).value?.toString(),
    ).toBe('5');
    await channels.callUnary(node, TXN.Increment, { transaction, key, by: -7 }, DEADLINE);
    await expect(
      channels.callUnary(node, TXN.Increment, { transaction, key, by: '9007199254740992' }, DEADLINE),
    ).rejects.toMatchObject({ cause: { code: INVALID_ARGUMENT } });
    await channels.callUnary(node, TXN.Commit, { transaction }, DEADLINE);
    expect(await synod.kv.get(key)).toBe('-2');
  });

  const key = Buffer.from('untouched');
  it.each<[RegExp, storageV1.Mutation[]]>([
    [/mutations\[1\]\.key is empty.* 1024/, [{ delete: {} }]],
    [/mutations\[1\]\.key has 1025 bytes.* 1024/, [{ key: LONG_KEY, delete: {} }]],
    [/mutations\[1\]\.put has 1048577 bytes.* 1048576/, [{ key, put: LONG_VALUE }]],
    [/mutations\[1\]\.append has 1048577 bytes.* 1048576/, [{ key, append: LONG_VALUE }]],
    [
      /mutations\[1\]\.compare_and_set\.expected has 1048577 bytes.* 1048576/,
      [{ key, compareAndSet: { expected: LONG_VALUE } }],
    ],
    [/mutations\[1\]\.increment .*±9007199254740991/, [{ key, increment: '9007199254740992' }]],
    [/mutations\[1\] needs one of put/, [{ key }]],
    [/mutations has 1025 entries.* 1024/, Array.from({ length: 1_024 }, () => ({ key, increment: 1 }))],
    [/mutations have \d+ bytes.* 8388608/, Array.from({ length: 8 }, () => ({ key, put: MIB }))],
  ])('has its whole batch rejected with %s', async (message, bad) => {
    await expect(mutate([{ key, increment: 1 }, ...bad])).rejects.toMatchObject({
      cause: { code: INVALID_ARGUMENT, details: expect.stringMatching(message) as string },
    });
    // This write follows anything that the node may have queued for the key. It succeeds only if the key is still absent.
    expect(await mutate([{ key, compareAndSet: {} }])).toMatchObject([{ written: true }]);
  });

  it('receives a separate error for a mutation that does not fit the stored value', async () => {
    const word = Buffer.from('word');
    expect(
      await mutate([
        { key: word, put: word },
        { key: word, increment: 1 },
        { key: word, append: word },
      ]),
    ).toMatchObject([
      { written: true },
      { written: false, error: { kind: 'failed-precondition' } },
      { written: true, number: '8' },
    ]);
  });
});

describe('the SDK', () => {
  const errorOf = (kind: string, message: RegExp) => ({
    name: 'SynodError',
    kind,
    message: expect.stringMatching(message) as string,
  });

  it.each<[RegExp, () => Promise<unknown>]>([
    [/the key is empty.* 1024/, () => synod.kv.put('', 'v')],
    [/the key has 1025 bytes.* 1024/, () => synod.kv.get(LONG_KEY)],
    [/the value has 1048577 bytes.* 1048576/, () => synod.kv.append('k', LONG_VALUE)],
    [/the value is undefined.* string/, () => synod.kv.insert('k', undefined as never)],
    [/the key is 7.* string/, () => synod.kv.delete(7 as never)],
    [/the expected value has 1048577 bytes.* 1048576/, () => synod.kv.compareAndSet('k', LONG_VALUE, 'v')],
    [/the increment is 0.5.* -9007199254740991 to 9007199254740991/, () => synod.kv.increment('k', 0.5)],
    [/maxAgeMs is -1.* 0 to/, () => synod.kv.get('k', { maxAgeMs: -1 })],
    [/cacheBytes is NaN.* 0 to/, () => connect({ endpoints: ready.consensus, cacheBytes: NaN })],
  ])('rejects a call with %s, and runs the other call of the same turn', async (message, call) => {
    const other = synod.kv.put('k', message.source);
    await expect(call()).rejects.toMatchObject(errorOf('invalid-argument', message));
    await other;
    expect(await synod.kv.get('k')).toBe(message.source);
  });

  it('leaves a value unchanged if an increment or an append does not fit', async () => {
    const { kv } = synod;
    await Promise.all([kv.put('full', MIB), kv.increment('least', Number.MIN_SAFE_INTEGER)]);
    await expect(kv.append('full', '!')).rejects.toMatchObject(errorOf('failed-precondition', /"full".* 1048576/));
    await expect(kv.increment('full')).rejects.toMatchObject(errorOf('failed-precondition', /"full".* integer/));
    await expect(kv.increment('least', -1)).rejects.toMatchObject(errorOf('failed-precondition', /±9007199254740991/));
    expect([await kv.append('full', ''), await kv.increment('least', 0)]).toEqual([
      MIB.length,
      Number.MIN_SAFE_INTEGER,
    ]);
  });

  it('lets the keys of all kinds of writes expire', async () => {
    const { kv } = synod;
    const brief = { ttlMs: 1 };
    await kv.put('ttl/lasting', 'x', { ttlMs: 3_600_000 });
    await Promise.all([
      kv.putJson('ttl/1', 1, brief),
      kv.insert('ttl/2', 'x', brief),
      kv.compareAndSet('ttl/3', undefined, 'x', brief),
      kv.increment('ttl/4', 1, brief),
      kv.append('ttl/5', 'x', brief),
    ]);
    for (const key of '12345')
      await eventually(`ttl/${key} to expire`, async () => (await kv.get(`ttl/${key}`)) === undefined);
    expect(await kv.get('ttl/lasting')).toBe('x');
    await expect(kv.put('ttl/0', 'x', { ttlMs: 0 })).rejects.toThrow('ttlMs is 0');
  });

  it('splits concurrent calls that exceed the limit of one batch', async () => {
    const sums = await Promise.all(Array.from({ length: 2_500 }, () => synod.kv.increment('many')));
    expect([new Set(sums).size, Math.max(...sums)]).toEqual([2_500, 2_500]);
  });

  it('uses the cache only for gets with an age limit', async () => {
    const recent = { maxAgeMs: 3_600_000 };
    expect(await synod.kv.get('cached', recent)).toBeUndefined();
    await synod.kv.put('cached', 'new');
    expect([await synod.kv.get('cached'), await synod.kv.get('cached', recent)]).toEqual(['new', undefined]);
    expect(synod.metrics().cache).toMatchObject({ hits: 1, misses: 1, hitRate: 0.5 });
  });

  it('spreads the gets of one key over all replicas', async () => {
    await using uncached = await connect({ endpoints: ready.consensus, cacheBytes: 0 });
    for (const node of ready.storage.keys()) {
      const before = await answeredBy(node);
      await eventually(`storage node ${node} to answer`, async () => {
        await uncached.kv.get('hot', { maxAgeMs: 60_000 });
        return (await answeredBy(node)) > before;
      });
    }
  });
});

it('a shard answers a repeated batch again, and rejects its sequence number with other content', async () => {
  const client = await openClient({ endpoints: ready.consensus });
  try {
    await client.store.routing.ready();
    const key = Buffer.from('repeated');
    const shard = client.store.routing.shardOf(key);
    const batch = {
      kind: 'mutate',
      shard,
      session: await client.store.timestamps.next(),
      sequence: 1,
      wait: false,
    } as const;
    const send = (by: number) =>
      client.store.router.send({ ...batch, mutations: [{ kind: 'increment', key, by }] }, { timeoutUs: 60e6 });
    expect(await send(1)).toEqual(await send(1));
    await expect(send(2)).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringContaining('sequence is 1') as string,
    });
    expect(await synod.kv.get(key)).toBe('1');
  } finally {
    await client.close();
  }
});

/** Returns the number of bounded-staleness reads that a storage node has answered, according to its Prometheus metrics. */
async function answeredBy(node: number): Promise<number> {
  const { http } = fixedPorts(place.portBase)('storage-shard', node);
  const text = await (await fetch(`http://127.0.0.1:${http}/metrics`)).text();
  return Number(/^synod_recent_gets_total\{result="answered".*\} (\d+)$/m.exec(text)?.[1]);
}

describe('deadlines and versions', () => {
  const HOUR_MS = 3_600_000;
  const lifeOf = (entry: Entry | undefined) =>
    entry?.expiresAt && entry.expiresAt.getTime() - Number(entry.version >> 18n);

  it('a time to live counts from the commit on every shard, and ends the key', async () => {
    const keys = Array.from({ length: 20 }, (_, index) => `held/${index}`);
    await synod.transaction(async (tx) => {
      for (const key of keys) tx.put(key, '1', { ttlMs: HOUR_MS });
      tx.increment('held/0');
      tx.increment('held/count', 1, { ttlMs: HOUR_MS });
      for (const key of keys) tx.put(`brief/${key}`, '', { ttlMs: 1 });
      expect(await tx.getEntry('held/0')).toMatchObject({
        value: '2',
        version: 0n,
        expiresAt: expect.any(Date) as Date,
      });
    });
    const entries = await synod.kv.entries('held/', { metadata: true }).toArray();
    expect(entries.map(lifeOf)).toEqual(Array(21).fill(HOUR_MS));
    for (const maxAgeMs of [0, HOUR_MS, HOUR_MS])
      expect(await synod.kv.getEntry('held/0', { maxAgeMs })).toEqual(entries[0]);
    await synod.execute({ then: [{ increment: 'held/0', ttlMs: 1 }] });
    expect((await synod.kv.getEntry('held/0'))?.expiresAt).toEqual(entries[0]?.expiresAt);
    await eventually('the keys to expire', async () => (await synod.kv.entries('brief/').toArray()).length === 0);
  });

  it('a renewal keeps the value, and a stale version fails its condition', async () => {
    expect(await synod.kv.renew('login', HOUR_MS)).toBe(false);
    await synod.execute({ then: [{ put: 'login', value: 'ada', ttlMs: HOUR_MS }] });
    const first = (await synod.kv.getEntry('login')) as Entry;
    expect(await synod.kv.renew('login', 2 * HOUR_MS)).toBe(true);
    const second = (await synod.kv.getEntry('login')) as Entry;
    expect([second.value, lifeOf(first), lifeOf(second)]).toEqual(['ada', HOUR_MS, 2 * HOUR_MS]);
    const edit = ({ key, version, expiresAt }: Entry) =>
      synod.execute({ conditions: [{ key, version }], then: [{ put: key, value: 'bob', expiresAt }] });
    expect([(await edit(first)).succeeded, (await edit(second)).succeeded]).toEqual([false, true]);
    expect(await synod.kv.getEntry('login')).toMatchObject({ value: 'bob', expiresAt: second.expiresAt });
    await synod.kv.renew('login', Infinity);
    expect(await synod.kv.getEntry('login')).toMatchObject({ value: 'bob', expiresAt: undefined });
  });

  it.each<object>([
    { ttlMs: 0 },
    { ttl: 5 },
    { expiresAt: 5 },
    { expiresAt: new Date(NaN) },
    { expiresAt: new Date(8e15) },
    { ttlMs: 1, expiresAt: new Date() },
  ])('a transaction refuses the expiry %j', async (options) => {
    await expect(synod.transaction(async (tx) => tx.put('never', '', options))).rejects.toMatchObject({
      kind: 'invalid-argument',
    });
  });

  it('deleteRange reports its progress, stays within its prefix, and refuses a range that may be too wide', async () => {
    await Promise.all(
      ['old', 'old0', ...Array.from({ length: 2_500 }, (_, index) => `old/${index}`)].map((key) =>
        synod.kv.put(key, ''),
      ),
    );
    for (const range of [
      '',
      {},
      undefined,
      { prefix: undefined },
      { start: 'old/', end: undefined },
      { start: '', end: 'p' },
    ])
      await expect(synod.kv.deleteRange(range as string)).rejects.toMatchObject({ kind: 'invalid-argument' });
    const progress: number[] = [];
    expect(await synod.kv.deleteRange('old/', { onProgress: ({ deleted }) => progress.push(deleted) })).toBe(2_500);
    expect(progress).toEqual([1_000, 2_000, 2_500]);
    expect((await synod.kv.entries('old').toArray()).map(({ key }) => key)).toEqual(['old', 'old0']);
  });

  it('a thin client sets, reads and renews deadlines, and deletes a range in pages', async () => {
    const [node = '', coordinator = ''] = [ready.storage[0], ready.coordinators[0]];
    const [key, other, prefix] = [Buffer.from('grpc/1'), Buffer.from('grpc/2'), Buffer.from('grpc/')];
    const { ts } = await channels.callUnary(
      coordinator,
      TXN.Execute,
      { then: [{ put: { key, value: key, ttlMs: HOUR_MS } }] },
      DEADLINE,
    );
    const stored = { value: key, version: ts, deadline: String(BigInt(ts) + (BigInt(HOUR_MS) << 18n)) };
    expect(await channels.callUnary(node, Get, { key }, DEADLINE)).toMatchObject(stored);
    const check = { conditions: [{ key, version: ts }], then: [{ get: key }] };
    expect(await channels.callUnary(coordinator, TXN.Execute, check, DEADLINE)).toMatchObject({ values: [stored] });
    const { transaction } = await channels.callUnary(coordinator, TXN.Begin, {}, DEADLINE);
    await channels.callUnary(
      coordinator,
      TXN.Put,
      { transaction, key: other, value: key, deadline: stored.deadline },
      DEADLINE,
    );
    await channels.callUnary(coordinator, TXN.Commit, { transaction }, DEADLINE);
    expect((await channels.callUnary(node, Get, { key: other }, DEADLINE)).deadline).toBe(stored.deadline);
    await channels.callUnary(node, Mutate, { mutations: [{ key, renew: {}, ttlMs: 2 * HOUR_MS }] }, DEADLINE);
    expect(lifeOf(await synod.kv.getEntry(key))).toBe(2 * HOUR_MS);

    await expect(channels.callUnary(node, DeleteRange, {}, DEADLINE)).rejects.toThrow('covers all keys');
    const { deleted, cursor } = await channels.callUnary(node, DeleteRange, { prefix, limit: 1 }, DEADLINE);
    expect([deleted, await synod.kv.get(key), await synod.kv.get(other)]).toEqual([1, undefined, 'grpc/1']);
    expect(await channels.callUnary(node, DeleteRange, { prefix, cursor }, DEADLINE)).toEqual({
      deleted: 1,
      cursor: '',
    });
    expect(await synod.kv.get(other)).toBeUndefined();
  });
});

it('synod kv exports, deletes and imports a prefix with any bytes and deadlines', async () => {
  const kv = async (args: string[], input = '') => {
    const { code, out, err } = await place.synod(['kv', ...args], { input });
    return { code, stdout: out.toString(), err };
  };
  const binary = Buffer.from([...Buffer.from('saved/'), 0xff, 0]);
  await synod.kv.put(binary, binary, { ttlMs: 3_600_000 });
  await Promise.all([0, 1, 2].map((index) => synod.kv.put(`saved/large/${index}`, MIB)));
  await synod.kv.put('saved/text', '茶\r\n');
  expect(await kv(['renew', 'saved/text', '2h'])).toMatchObject({ code: 0 });
  const stored = async () =>
    (await synod.kv.entries('saved/', { metadata: true }).toArray()).map(({ keyBytes, bytes, expiresAt }) => [
      Buffer.concat([keyBytes, bytes]).toString('hex'),
      expiresAt,
    ]);
  const before = await stored();
  const { expiresAt } = JSON.parse((await kv(['info', 'saved/text'])).stdout) as { expiresAt: string };
  const { stdout: lines } = await kv(['export', 'saved/']);
  expect(lines).toContain(`{"key":"saved/text","value":"茶\\r\\n","expiresAt":"${expiresAt}"}\n`);

  expect(await kv(['del-range', ''])).toMatchObject({ code: 2 });
  expect(await kv(['del-range', '', '--yes'])).toMatchObject({ code: 2 });
  expect((await kv(['del-range', 'saved/'])).err).toMatch(/kept 5 keys with the prefix "saved\/".* --yes/);
  expect(await kv(['del-range', 'unused/'])).toMatchObject({ code: 0, stdout: '0\n' });
  expect(await kv(['del-range', 'saved/', '--yes'])).toMatchObject({ code: 0, stdout: '5\n' });
  expect(await kv(['import'], `${lines}{"key":`)).toMatchObject({
    code: 1,
    err: expect.stringContaining('line 6') as string,
  });
  expect(await stored()).toEqual([]);
  const expired = '{"key":"saved/gone","value":"","expiresAt":"2001-01-01T00:00:00Z"}\n';
  expect((await kv(['import'], lines + expired)).stdout).toBe('5 keys written, 1 skipped as expired\n');
  expect(await stored()).toEqual(before);

  const more = ['saved/text', 'saved/new', 'other'].map((key) => `{"key":"${key}","value":"x"}\n`).join('');
  expect((await kv(['import'], lines)).stdout).toBe('0 keys written, 5 stored already\n');
  expect(await kv(['import'], more)).toMatchObject({ code: 1, err: expect.stringContaining('--replace') as string });
  expect((await kv(['import', '--keep-existing', '--prefix', 'saved/'], more)).stdout).toBe(
    '1 key written, 1 kept as they were\n',
  );
  expect([await synod.kv.get('saved/text'), await synod.kv.get('other')]).toEqual(['茶\r\n', undefined]);
});
