import { openGuard, Rights } from '@synod/access';
import { guardOf } from '@synod/access/testing';
import type { storageV1 } from '@synod/messages';
import type { CallContext } from '@synod/rpc';
import type { StoreWatches } from '@synod/store-client';
import { MemoryCluster } from '@synod/store-client/testing';
import { storageService } from './service';
import { onePhaseOf } from '../testing/requests';

const context = { remainingMs: 5_000, token: 'ada', metadata: () => undefined } as unknown as CallContext;

async function served(guard = openGuard, cluster = new MemoryCluster()) {
  const { routing, router, timestamps, direct, recent } = cluster.client();
  const parts = { nodeId: 's1', routing, router, direct, recent, timestamps };
  const statuses = () => [
    {
      shard: 3,
      status: {
        group: 'shard-3',
        replicaId: 2,
        role: 'leader',
        promised: { round: 4, replica: 2 },
        leader: 's1',
        chosenThrough: 9,
        appliedThrough: 8,
        truncatedThrough: 0,
        snapshotThrough: 0,
        members: [{ replicaId: 2, nodeId: 's1', incarnation: 'x' }],
      } as const,
    },
  ];
  const clientWatches = {} as StoreWatches; // No test here watches.
  const { Get, Mutate, Scan, Status } = storageService({ ...parts, statuses, clientWatches }, guard, cluster.time);
  if (Get === undefined || Mutate === undefined || Scan === undefined || Status === undefined)
    throw new Error('a call is not served');
  await cluster.time.until(routing.ready());
  for (const key of ['a/1', 'a/2', 'a/3', 'b']) {
    const shard = routing.shardOf(Buffer.from(key));
    const write = onePhaseOf(shard, { txn: key, writes: { [key]: `of ${key}` } });
    await cluster.time.until(router.send(write));
  }
  const until = <T>(answer: T | Promise<T>): Promise<T> => cluster.time.until(Promise.resolve(answer));
  const scan = (fields: {
    prefix?: string;
    start?: string;
    end?: string;
    limit?: number;
    after?: string;
    readTs?: string;
    cursor?: string;
    keysOnly?: boolean;
  }) =>
    until(
      Scan(
        {
          prefix: Buffer.from(fields.prefix ?? ''),
          limit: fields.limit ?? 0,
          after: Buffer.from(fields.after ?? ''),
          readTs: fields.readTs ?? '0',
          start: Buffer.from(fields.start ?? ''),
          end: Buffer.from(fields.end ?? ''),
          reverse: false,
          keysOnly: fields.keysOnly ?? false,
          cursor: fields.cursor ?? '',
        },
        context,
      ),
    );
  const mutate = (mutations: storageV1.Mutation__Output[]) => until(Mutate({ mutations }, context));
  return {
    direct,
    until,
    scan,
    mutate,
    get: (key: string) => until(Get({ key: Buffer.from(key), maxAgeMs: 0 }, context)),
    status: Status,
  };
}

it('reads a key wherever it lives, with the version as a string', async () => {
  const { get } = await served();
  const found = await get('a/1');
  expect(found.value?.toString()).toBe('of a/1');
  expect(found.version).toMatch(/^[1-9]\d*$/);
  expect(await get('missing')).toEqual({ version: '0' });
  await expect(get('')).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('scans all shards in key order, page after page, from one snapshot', async () => {
  const { scan } = await served();
  const first = await scan({ prefix: 'a/', limit: 2 });
  expect(first.rows?.map(({ key }) => String(key))).toEqual(['a/1', 'a/2']);
  expect(first.more).toBe(true);
  const rest = await scan({ prefix: 'a/', limit: 2, after: 'a/2', readTs: String(first.readTs) });
  expect(rest.rows?.map(({ key }) => String(key))).toEqual(['a/3']);
  expect(rest).toMatchObject({ more: false, readTs: first.readTs });
  expect((await scan({})).rows).toHaveLength(4);
  await expect(scan({ limit: 10_001 })).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('a scan continues at its cursor after a bound has moved', async () => {
  const { scan } = await served();
  const { cursor = '' } = await scan({ start: 'a/', end: 'a0', limit: 1 });
  expect(await scan({ start: 'a/3', end: 'a0', cursor })).toMatchObject({ rows: [{ key: Buffer.from('a/3') }] });
});

it('continues a scan at its cursor, and rejects the cursor of another prefix', async () => {
  const { scan } = await served();
  const { cursor = '' } = await scan({ prefix: 'a/', limit: 2 });
  expect(await scan({ prefix: 'a/', cursor, keysOnly: true })).toMatchObject({
    rows: [{ key: Buffer.from('a/3'), value: Buffer.alloc(0) }],
    cursor: '',
  });
  await expect(scan({ prefix: 'a', cursor })).rejects.toThrow('cursor is not a cursor of this list');
  await expect(scan({ prefix: 'a/', cursor, after: 'a/1' })).rejects.toThrow('not both');
});

it('a reader of one prefix gets and scans only that prefix, wherever `after` lies', async () => {
  const rights = new Rights([{ kind: 'store', prefix: Buffer.from('b'), use: 'read' }]);
  const { get, scan, mutate, status } = await served(guardOf({ kind: 'user', name: 'ada', rights }));
  expect(String((await get('b')).value)).toBe('of b');
  expect((await scan({ prefix: 'b', after: 'a' })).rows?.map(({ key }) => String(key))).toEqual(['b']);
  const forbidden = [
    () => get('a/1'),
    () => scan({ after: 'b' }),
    () => mutate([{ key: Buffer.from('b'), change: 'delete', delete: {} }]),
    () => status({}, context),
  ];
  for (const call of forbidden) await expect(call()).rejects.toMatchObject({ kind: 'permission-denied' });
});

it('shows the replicas of this node', async () => {
  const { status } = await served();
  expect(await status({}, context)).toEqual({
    nodeId: 's1',
    replicas: [
      {
        shard: 3,
        replicaId: 2,
        role: 'leader',
        leaderNodeId: 's1',
        ballotRound: 4,
        chosenThrough: 9,
        appliedThrough: 8,
        memberNodeIds: ['s1'],
      },
    ],
  });
});

describe('Mutate', () => {
  const put = (key: string) => ({ key: Buffer.from(key), change: 'put', put: Buffer.from('new') }) as const;

  it('forwards each mutation to its shard, and returns the new versions', async () => {
    const { mutate, get } = await served();
    const { results } = await mutate([put('a/1'), { key: Buffer.from('b'), change: 'delete' }]);
    const [a, b] = [await get('a/1'), await get('b')];
    expect([a.value?.toString(), b.value]).toEqual(['new', undefined]);
    expect(results).toMatchObject([a, b].map(({ version }) => ({ written: true, version })));
  });

  it.each([
    [put(''), 'mutations[1].key is empty'],
    [{ key: Buffer.from('k') }, 'mutations[1] needs one of put'],
  ])('changes nothing if one mutation is malformed', async (malformed, message) => {
    const { mutate, get } = await served();
    await expect(mutate([put('b'), malformed])).rejects.toThrow(message);
    expect((await get('b')).value?.toString()).toBe('of b');
  });
});

it.each(['prefix', 'after'])('Scan refuses an oversized %s instead of forwarding it', async (field) => {
  const { scan } = await served();
  await expect(scan({ [field]: 'x'.repeat(99_999) })).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('a mutation whose keys lie on several shards gets an error, and does not look like a failed check', async () => {
  const { direct, mutate } = await served();
  jest.spyOn(direct, 'mutate').mockResolvedValue({ outcome: 'spread', number: 0, ts: 0n });
  const { results } = await mutate([{ key: Buffer.from('b'), change: 'delete', delete: {} }]);
  expect(results).toMatchObject([{ written: false, error: { kind: 'wrong-shard' } }]);
});

describe('Mutate with deadlines and deletions', () => {
  const key = Buffer.from('n');
  const counted = { key, change: 'increment', increment: '2', deadline: '9000000', reportDeadline: true } as const;

  it('returns the deadline of a counter, and whether a deleted key existed', async () => {
    const cluster = new MemoryCluster();
    const { mutate } = await served(openGuard, cluster);
    expect((await mutate([counted])).results).toMatchObject([{ number: 2, deadline: '9000000' }]);
    for (const written of [true, false])
      expect((await mutate([{ key, change: 'deleteIfExists' }])).results).toMatchObject([{ written }]);
  });

  it('refuses report_deadline without an increment', async () => {
    const { mutate } = await served();
    await expect(mutate([{ key, change: 'renew', reportDeadline: true }])).rejects.toThrow('needs an increment');
  });
});

it('Mutate refuses a write that follows another', async () => {
  const { mutate } = await served();
  const key = Buffer.from('b');
  const conditional = { checks: [], writes: [{ key, value: key, increment: null, expiringPut: null }], follows: true };
  await expect(mutate([{ key, change: 'conditional', conditional }])).rejects.toThrow('conditional.follows is set');
});
