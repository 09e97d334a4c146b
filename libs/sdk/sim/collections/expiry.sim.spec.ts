import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { type Collection, ref } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

const SHORT = { ttlMs: 2_000 };
const HOUR_MS = 3_600_000;
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Lets the deadlines pass while no sweep runs, as if each sweep had an endless backlog. */
async function expireUnswept({ cluster, sleep }: TestProcess, lateMs = 5): Promise<void> {
  const hosts = cluster.storage.flatMap(({ host }) => [...(host?.replicas.hosts.values() ?? [])]);
  expect(hosts).not.toHaveLength(0);
  for (const host of hosts) jest.spyOn(host, 'sweep').mockReturnValue();
  await sleep(SHORT.ttlMs + lateMs);
}

describe('an expired key that no sweep has reached', () => {
  it(
    'is missing for every write and get of kv',
    onCluster(async (process) => {
      const { kv } = process.synod;
      await Promise.all(range(7).map((at) => kv.put(`${at}`, '5', SHORT)));
      await expireUnswept(process, 50);
      expect(await kv.get('0')).toBeUndefined();
      expect(await kv.get('1', { maxAgeMs: 10 })).toBeUndefined();
      expect(await Promise.all([kv.increment('2'), kv.increment('2')])).toEqual([1, 2]);
      expect(await kv.append('3', 'x')).toBe(1);
      expect(await kv.renew('4', HOUR_MS)).toBe(false);
      expect(await kv.insert('5', 'x')).toBe(true);
      expect(await kv.compareAndSet('6', '5', 'x')).toBe(false);
    }),
  );

  it(
    'is missing for the conditions, scans and increments of transactions',
    onCluster(async (process) => {
      const { synod } = process;
      const counters = range(8).map((at) => `counter/${at}`);
      await Promise.all([...counters, 'seat', 'locked', 'list/a'].map((key) => synod.kv.put(key, '5', SHORT)));
      await expireUnswept(process);
      const taken = await synod.execute({
        conditions: [{ key: 'seat', exists: false }],
        then: [{ put: 'seat', value: 'bob' }],
      });
      expect(taken.succeeded).toBe(true);
      expect(await synod.transaction((tx) => tx.get('locked', { lock: true }))).toBeUndefined();
      expect(await synod.transaction((tx) => tx.entries('list/').toArray())).toEqual([]);
      await synod.execute({ then: counters.map((key) => ({ increment: key })) });
      expect(await Promise.all(counters.map((key) => synod.kv.get(key)))).toEqual(counters.map(() => '1'));
    }),
  );

  it(
    'is a conflict for a transaction that may run only once',
    onCluster(async (process) => {
      const { synod } = process;
      await synod.kv.put('a', '5', SHORT);
      await expireUnswept(process);
      const once = () => synod.transaction((tx) => tx.get('a'), { attemptsMax: 1 });
      await expect(once()).rejects.toMatchObject({ kind: 'conflict' });
      expect(await once()).toBeUndefined();
    }),
  );

  it(
    'is not revived by a transaction that has stalled since it read the key',
    onCluster(async (process) => {
      const { synod } = process;
      await synod.kv.put('a', '5', SHORT);
      await synod.transaction(async (tx) => {
        if ((await tx.get('a')) === undefined) return;
        await expireUnswept(process, 5_000);
        tx.put('a', 'revived');
      });
      expect(await synod.kv.get('a')).toBeUndefined();
    }),
  );

  it(
    'stays in a snapshot, and a watch shows its deletion after that snapshot',
    onCluster(async (process) => {
      const { synod } = process;
      await synod.kv.put('a', '5', SHORT);
      await expireUnswept(process, 5_000);
      const shown: (string | undefined)[] = [];
      for await (const { changes } of synod.kv.watch({ key: 'a' }, { snapshot: true })) {
        if (shown.push(...changes.map(({ value }) => value)) > 2) break;
        if (shown.length > 1) continue;
        await synod.snapshot(async (snapshot) => {
          expect(await snapshot.get('a')).toBe('5');
          await synod.kv.increment('a');
          expect(await snapshot.entries('a').toArray()).toMatchObject([{ value: '5' }]);
        });
      }
      expect(shown).toEqual(['5', undefined, '1']);
    }),
  );

  it(
    'is left out of a list after a second, at the cost of few requests',
    onCluster(async (process) => {
      const { synod, requests } = process;
      await Promise.all([...range(500).map((at) => synod.kv.put(`k/${at}`, '', SHORT)), synod.kv.put('k/z', '')]);
      await expireUnswept(process, 1_005);
      expect(await synod.kv.entries('k/', { limit: 1, keysOnly: true }).toArray()).toMatchObject([{ key: 'k/z' }]);
      expect(requests.filter((kind) => kind === 'list').length).toBeLessThan(15);
    }),
  );

  it(
    'frees the id of a message',
    onCluster(async (process) => {
      const enqueue = () => process.synod.queues.enqueue('mail', 1, { id: 'a', idTtlMs: SHORT.ttlMs });
      const first = await enqueue();
      expect(await enqueue()).not.toEqual(first);
      await expireUnswept(process, 100);
      expect(await enqueue()).toEqual(first);
    }),
  );
});

describe.each(['its own shard', 'another shard'])('an expired record with entries on %s', (where) => {
  async function filled({ synod, asOperator, sleep }: TestProcess, count: number): Promise<Collection> {
    await synod.collection('logins', { key: ['id'], indexes: { byToken: { fields: ['token'], unique: true } } });
    const logins = await synod.collection('logins');
    if (where === 'another shard') {
      const { routing } = synod.store;
      const cut = new Layout('logins').keyAt(RECORDS);
      const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
      while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
    }
    await synod.transaction((tx) =>
      Promise.all(range(count).map((id) => logins.in(tx).insert({ id, token: id }, SHORT))),
    );
    return logins;
  }

  it(
    'is missing for every write, and frees its unique value',
    onCluster(async (process) => {
      const logins = await filled(process, 8);
      const ifVersion = (await logins.getEntry({ id: 3 }))!.version;
      await expireUnswept(process);
      await expect(logins.update({ id: 0 }, {}, { ttlMs: HOUR_MS })).rejects.toMatchObject({ kind: 'not-found' });
      await logins.insert({ id: 1, token: 101 });
      expect(await logins.delete({ id: 2 })).toBe(false);
      await expect(logins.put({ id: 3, token: 3 }, { ifVersion })).rejects.toMatchObject({
        kind: 'failed-precondition',
      });
      await logins.insert({ id: 104, token: 4 });
      await process.synod.transaction(async (tx) => {
        await logins.in(tx).get({ id: 5 }, { lock: true });
        await logins.in(tx).insert({ id: 5, token: 6 });
      });
      expect(await logins.find({ id: 7 }, { index: 'key' }).updateMany({ seen: true })).toMatchObject({ changed: 0 });
      expect(await logins.check()).toEqual({ records: 3, entries: 3, problems: [] });
    }),
  );

  it(
    'is missing for derive',
    onCluster(async (process) => {
      const { synod } = process;
      const logins = await synod.collection('logins', {
        key: ['id'],
        derive: (_login, before) => ({ isNew: before === undefined }),
      });
      await logins.insertMany(
        range(4).map((id) => ({ id })),
        SHORT,
      );
      await logins.insert({ id: 4 });
      await expireUnswept(process);
      const written = [
        await logins.put({ id: 0 }),
        await logins.upsert({ id: 1 }, () => ({})),
        await synod.transaction((tx) => logins.in(tx).put({ id: 2 })),
        await logins.put({ id: 4 }),
      ];
      expect(written.map(({ isNew }) => isNew)).toEqual([true, true, true, false]);
      await expect(logins.increment({ id: 3 }, { n: 1 })).rejects.toMatchObject({ kind: 'not-found' });
    }),
  );

  it(
    'is not renewed by an update that has read it just before its deadline',
    onCluster(async (process) => {
      const logins = await filled(process, 1);
      const { direct } = process.synod.store;
      const mutate = direct.mutate.bind(direct);
      jest
        .spyOn(direct, 'mutate')
        .mockImplementationOnce((...args) => expireUnswept(process).then(() => mutate(...args)));
      await expect(logins.update({ id: 0 }, {}, { ttlMs: HOUR_MS })).rejects.toMatchObject({ kind: 'not-found' });
      expect(await logins.check()).toEqual({ records: 0, entries: 0, problems: [] });
    }),
  );

  it(
    'is left out of queries after a second, at the cost of few requests',
    onCluster(async (process) => {
      const logins = await filled(process, 300);
      const live = await logins.insert({ id: 300, token: 300 });
      await expireUnswept(process, 1_005);
      process.requests.length = 0;
      expect(await logins.find({}, { index: 'byToken' }).first()).toEqual(live);
      expect(process.requests.length).toBeLessThan(50);
      expect(await logins.find({}, { index: 'byToken' }).toArray()).toEqual([live]);
      expect(await logins.find({}).count()).toBe(1);
    }),
  );

  it(
    'is missing right after an outage, while the sweep works on a backlog',
    onCluster(async (process) => {
      const { cluster, sleep } = process;
      const logins = await filled(process, 1_200);
      for (const node of cluster.servers) node.pause();
      await sleep(40_000);
      for (const node of cluster.servers) node.resume();
      await Promise.all(
        range(20).map(async (at) => {
          expect(await logins.get({ id: 60 * at })).toBeUndefined();
          await logins.insert({ id: 60 * at + 1, token: 60 * at + 2 });
        }),
      );
      while ((await logins.find({}, { index: 'byToken' }).count()) > 20) await sleep(500);
      expect(await logins.check()).toEqual({ records: 20, entries: 20, problems: [] });
    }),
  );
});

describe('a reference', () => {
  const references = { user: ref('users', { id: 'userId' }) };

  it(
    'cannot be declared while a parent has a deadline',
    onCluster(async ({ synod }) => {
      const users = await synod.collection('users', { key: ['id'] });
      await users.put({ id: 1 }, { ttlMs: HOUR_MS });
      await expect(synod.collection('sessions', { key: ['id'], references })).rejects.toThrow(
        'a parent cannot have a deadline, and users has one in 1 record ({"id":1})',
      );
      await users.put({ id: 2 }, { ttlMs: HOUR_MS });
    }),
  );

  it(
    'takes an expired child that no sweep has reached for missing, in its build and in the deletion of a parent',
    onCluster(async (process) => {
      const { synod } = process;
      const users = await synod.collection('users', { key: ['id'] });
      const sessions = await synod.collection('sessions', { key: ['id'], indexes: { byUser: ['userId'] } });
      await users.put({ id: 1 });
      await sessions.insertMany(
        [1, 2].map((id) => ({ id, userId: id })),
        SHORT,
      );
      await expireUnswept(process);
      await synod.collection('sessions', { key: ['id'], references });
      expect(await users.delete({ id: 1 })).toBe(true);
    }),
  );
});
