import { readFileSync } from 'node:fs';
import path from 'node:path';
import { abandonRestore, restoreCollection, type RestoredCollection } from '@synod/backup';
import { ORDERED_PREFIX, type Row } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { decodeDefinition, type Definition, encodeDefinition, Layout } from '@synod/records';
import { rangeOf } from '@synod/routing';
import { type AnyRecord, type Client, type Collection, desc, hasWords } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { withoutSecret } from './stored-rows';

interface Saved {
  readonly timestamp: bigint;
  readonly rows: readonly Row[];
}

interface RestoreOptions {
  readonly from?: string;
  readonly to?: string;
  /** Runs while the backup is opened. */
  readonly opening?: () => Promise<unknown>;
  /** Runs when the first of two pages is written. */
  readonly midway?: () => Promise<unknown>;
  /** Runs when all rows are written. */
  readonly atEnd?: () => Promise<unknown>;
}

const SAMPLE = path.resolve(__dirname, '../../../models/records/testdata/collection-definition-2.txt');
const DECLARATION = { key: ['id'], indexes: { byTag: ['tags'], byMail: { fields: ['mail'], unique: true } } };
const USERS = Array.from({ length: 20 }, (_, id) => ({ id, mail: `m${id}`, tags: ['all', `t${id % 3}`] }));
const UNFINISHED = 'its restore is unfinished';
const LOST = 'another restore has taken it over, or it was dropped';
const stop = (): Promise<never> => Promise.reject(new Error('stopped'));

async function filled(synod: Client, records: readonly AnyRecord[] = USERS, name = 'users'): Promise<Collection> {
  await synod.collection(name, DECLARATION);
  const collection = await synod.collection(name);
  for (const record of records) await collection.insert(record);
  return collection;
}

async function save({ store }: Client, prefix: Buffer | string = ORDERED_PREFIX): Promise<Saved> {
  const timestamp = await store.timestamps.next();
  const rows: Row[] = [];
  for await (const page of store.pages(rangeOf({ prefix }), { limit: 1_000, readTs: timestamp }))
    rows.push(...page.rows);
  return { timestamp, rows };
}

/** Returns all rows of a collection, without its name and the secret of its cursors. */
async function rowsOf(synod: Client, name: string): Promise<unknown[]> {
  const layout = new Layout(name);
  const { rows } = await save(synod, layout.prefix);
  return rows.map(({ key, value, deadline }) => [
    layout.placeOf(key),
    withoutSecret(value).toString('latin1'),
    deadline,
  ]);
}

function withDefinition(saved: Saved, change: (definition: Definition) => Definition): Saved {
  const [first, ...rest] = saved.rows as [Row, ...Row[]];
  const value = encodeDefinition(change(decodeDefinition('users', first.value)));
  return { ...saved, rows: [{ ...first, value }, ...rest] };
}

/** Restores from a source in which the definition comes last. */
function restore({ store }: Client, saved: Saved, options: RestoreOptions = {}): Promise<RestoredCollection> {
  const { from = 'users', to = 'copy', opening, midway, atEnd } = options;
  let isWriting = false;
  return restoreCollection(store, {
    from: new Layout(from),
    to: new Layout(to),
    onProgress: ({ phase }) => void (isWriting = phase === 'restoring'),
    async open(only) {
      await opening?.();
      const rows = saved.rows.filter(({ key }) => only(key)).reverse();
      return {
        timestamp: saved.timestamp,
        async *pages() {
          yield { rows: rows.slice(0, rows.length >> 1), fraction: 0 };
          if (isWriting) await midway?.();
          yield { rows: rows.slice(rows.length >> 1), fraction: 0.5 };
          if (isWriting) await atEnd?.();
        },
      };
    },
  });
}

describe('a restored collection', () => {
  it(
    'keeps where and ignoreCase',
    onCluster(async ({ synod }) => {
      await filled(synod, [...USERS, { id: 20, mail: 'M1' }, { id: 21, mail: 'Z', tags: ['t1'] }]);
      const some = { fields: ['mail'], unique: true, where: { tags: 't1' }, ignoreCase: true };
      await synod.collection('users', { key: ['id'], indexes: { some } });
      await restore(synod, await save(synod));
      const copy = await synod.collection('copy');
      expect(await copy.check()).toEqual({ records: 22, entries: 72, problems: [] });
      await expect(copy.insert({ id: 22, mail: 'z', tags: ['t1'] })).rejects.toThrow('unique index some');
    }),
  );

  it(
    'keeps stored fields',
    onCluster(async ({ synod }) => {
      await (await filled(synod)).put({ id: 20, mail: 'expiring' }, { ttlMs: 3_600_000 });
      await synod.collection('users', { key: ['id'], indexes: { storing: { fields: ['tags'], stores: ['mail'] } } });
      await restore(synod, await save(synod));
      const copy = await synod.collection('copy');
      expect((await copy.describe()).indexes).toContainEqual(expect.objectContaining({ stores: ['mail'] }));
      expect(await copy.check()).toEqual({ records: 21, entries: 103, problems: [] });
    }),
  );

  it(
    'keeps words and directions',
    onCluster(async ({ synod }) => {
      await filled(synod, [...USERS, { id: 20, mail: 'Zoë Li' }]);
      await synod.collection('users', { key: ['id'], indexes: { byText: { words: ['mail'] }, down: [desc('mail')] } });
      await restore(synod, await save(synod));
      const copy = await synod.collection('copy');
      expect((await copy.check()).problems).toEqual([]);
      expect(await copy.find({ mail: hasWords('li zoe') }, { index: 'byText' }).count()).toBe(1);
      expect(await copy.find({}, { index: 'down' }).first({ reverse: true })).toMatchObject({ id: 20 });
    }),
  );

  it(
    'has the rows of its original, and none of a collection with a similar name',
    onCluster(async ({ synod }) => {
      const users = await filled(synod);
      await users.insert({ id: 50, at: new Date(7), big: 7n }, { ttlMs: 1e9 });
      await users.migrate((user) => ({ ...user, seen: 1 }), { id: 'once' });
      const others = ['user', 'usersr', 'users-2', 'uzers', 'cop', 'copy2'];
      for (const name of others) await filled(synod, [{ id: name }], name);
      const untouched = (): Promise<unknown> => Promise.all(['users', ...others].map((name) => rowsOf(synod, name)));
      const before = await untouched();
      expect(await restore(synod, await save(synod))).toMatchObject({ records: 21, expired: 0, tookOver: false });
      expect(await rowsOf(synod, 'copy')).toEqual(await rowsOf(synod, 'users'));
      expect(await untouched()).toEqual(before);
      const copy = await synod.collection('copy', DECLARATION);
      await expect(copy.insert({ id: 99, mail: 'm1' })).rejects.toMatchObject({ details: { index: 'byMail' } });
    }),
  );

  it(
    'may be empty, and founds the ordered span',
    onCluster(async ({ synod }) => {
      const value = encodeDefinition({ key: ['id'], indexes: [], nextId: 1 });
      await restore(synod, { timestamp: 1n, rows: [{ key: new Layout('users').prefix, value, version: 1n }] });
      expect(await synod.collections()).toEqual([{ name: 'copy', key: ['id'], indexes: [] }]);
    }),
  );

  it(
    'may have records and entries beyond the limits of one write',
    onCluster(async ({ synod }) => {
      const tags = Array.from({ length: 1_000 }, (_, at) => String(at).padEnd(900));
      const texts = [1, 2, 3, 4, 5, 6].map((id) => ({ id, text: 'x'.repeat(1_000_000) }));
      await filled(synod, [{ id: 0, tags }, ...texts]);
      await restore(synod, await save(synod));
      expect(await rowsOf(synod, 'copy')).toEqual(await rowsOf(synod, 'users'));
    }),
  );

  it(
    'keeps no entry of a record that expires before, during or after the restore',
    onCluster(async ({ synod, sleep }) => {
      const users = await filled(synod, []);
      for (const user of USERS) await users.insert(user, { ttlMs: [10_000, 20_000, 40_000, Infinity][user.id % 4] });
      const saved = await save(synod);
      await sleep(11_000);
      expect(await restore(synod, saved, { midway: () => sleep(11_000) })).toMatchObject({ records: 15, expired: 5 });
      await sleep(25_000);
      expect(await (await synod.collection('copy')).check()).toEqual({ records: 5, entries: 15, problems: [] });
    }),
  );

  it(
    'keeps no entry whose write is delayed beyond the deadline of its record',
    onCluster(async ({ synod, sleep }) => {
      const tags = Array.from({ length: 1_000 }, (_, at) => at);
      await (await filled(synod, [])).insert({ id: 1, tags }, { ttlMs: 5_000 });
      const { direct } = synod.store;
      const mutate = direct.mutate.bind(direct);
      jest.spyOn(direct, 'mutate').mockImplementationOnce((...args) => sleep(10_000).then(() => mutate(...args)));
      expect(await restore(synod, await save(synod))).toMatchObject({ records: 1 });
      await sleep(5_000);
      expect(await (await synod.collection('copy')).check()).toEqual({ records: 0, entries: 0, problems: [] });
    }),
  );

  it(
    'gets no longer time to live from a clock that is behind the backup',
    onCluster(async ({ synod, sleep }) => {
      await (await filled(synod, [])).insert({ id: 1 }, { ttlMs: 3_605_000 });
      const saved = await save(synod);
      await restore(synod, { ...saved, timestamp: saved.timestamp + (3_600_000n << LOGICAL_BITS) });
      const copy = await synod.collection('copy');
      expect(await copy.get({ id: 1 })).toEqual({ id: 1 });
      await sleep(6_000);
      expect(await copy.get({ id: 1 })).toBeUndefined();
    }),
  );

  it(
    'builds an unfinished index from its start',
    onCluster(async ({ synod, other }) => {
      await filled(synod);
      const onProgress = (): never => {
        throw new Error('stopped');
      };
      const later = { key: ['id'], indexes: { late: ['mail'] } };
      await expect(other.collection('users', later, { onProgress })).rejects.toThrow('stopped');
      await restore(synod, await save(synod));
      const copy = await synod.collection('copy');
      await expect(copy.find({}, { index: 'late' }).count()).rejects.toMatchObject({ kind: 'failed-precondition' });
      await copy.ready();
      expect(await copy.check()).toEqual({ records: 20, entries: 80, problems: [] });
    }),
  );

  it(
    'serves a process that opened it before the drop, but only when it is whole',
    onCluster(async ({ synod, other }) => {
      const users = await filled(other);
      const saved = await save(synod);
      await users.drop();
      const midway = async (): Promise<void> => {
        const calls = [
          () => other.collection('users'),
          () => other.collection('users', DECLARATION),
          () => other.collection('users', { key: ['id'], indexes: { more: ['x'] } }),
          () => users.insert({ id: 77 }),
          () => users.delete({ id: 19 }),
          () => users.find({}).count(),
          () => users.find({ tags: 'all' }, { index: 'byTag' }).page(),
          () => users.findOne({ mail: 'm1' }),
          () => users.dropIndex('byTag'),
          () => users.check(),
        ];
        for (const call of calls) await expect(call()).rejects.toThrow(UNFINISHED);
        expect(await other.collections()).toMatchObject([{ name: 'users', restoring: true }]);
      };
      await restore(synod, saved, { to: 'users', midway });
      await users.insert({ id: 77 });
      expect(await users.find({}).toArray()).toEqual([...USERS, { id: 77 }]);
      expect.assertions(12);
    }),
  );
});

describe('a restore writes nothing', () => {
  it(
    'if the name is taken, also while the backup is read',
    onCluster(async ({ synod, other }) => {
      await filled(synod);
      const saved = await save(synod);
      await expect(restore(synod, saved, { to: 'users', opening: stop })).rejects.toThrow('never overwrites');
      const opening = (): Promise<unknown> => filled(other, [{ id: 'mine' }], 'copy');
      await expect(restore(synod, saved, { opening })).rejects.toThrow('never overwrites');
      expect(await (await synod.collection('copy')).find({}).toArray()).toEqual([{ id: 'mine' }]);
    }),
  );

  it(
    'if the backup lacks the collection or a part of it',
    onCluster(async ({ synod }) => {
      await filled(synod);
      await filled(synod, [], 'zoo');
      const saved = await save(synod);
      await expect(restore(synod, saved, { from: 'user' })).rejects.toThrow('it has "users", "zoo".');
      await expect(restore(synod, { ...saved, rows: [] })).rejects.toThrow('it has none.');
      const marked = (mark: Partial<Definition>): Saved => withDefinition(saved, (stored) => ({ ...stored, ...mark }));
      await expect(restore(synod, marked({ dropping: true }))).rejects.toThrow('was being dropped');
      await expect(restore(synod, marked({ restoring: true }))).rejects.toThrow('was being restored');
      expect(await rowsOf(synod, 'copy')).toEqual([]);
    }),
  );

  it(
    'if the new name makes a key too long',
    onCluster(async ({ synod }) => {
      await filled(synod, [{ id: 1, mail: 'm'.repeat(990) }]);
      const to = 'n'.repeat(64);
      await expect(restore(synod, await save(synod), { to })).rejects.toThrow(/byMail.*no longer than "users"/);
      expect(await rowsOf(synod, to)).toEqual([]);
    }),
  );
});

describe('an unfinished restore', () => {
  it(
    'has the mark in its definition, also in format 2',
    onCluster(async ({ synod }) => {
      await synod.collection('users', { key: ['id'] });
      await expect(restore(synod, await save(synod), { atEnd: stop })).rejects.toThrow('stopped');
      const frozen = readFileSync(SAMPLE, 'utf8').trim();
      expect(await rowsOf(synod, 'copy')).toEqual([['', frozen.replace('"format":2', '"format":4'), undefined]]);
      await expect(synod.collection('copy')).rejects.toThrow(UNFINISHED);
      const { prefix } = new Layout('copy');
      await synod.store.transactions.run(async (tx) => {
        await tx.get(prefix);
        tx.put(prefix, frozen);
      });
      await expect(synod.collection('copy')).rejects.toThrow(UNFINISHED);
    }),
  );

  it(
    'leaves no row in the restore of another moment',
    onCluster(async ({ synod }) => {
      const users = await filled(synod);
      await expect(restore(synod, await save(synod), { midway: stop })).rejects.toThrow('stopped');
      await users.delete({ id: 19 });
      await users.update({ id: 18 }, { mail: 'new' });
      expect(await restore(synod, await save(synod))).toMatchObject({ records: 19, tookOver: true });
      expect(await rowsOf(synod, 'copy')).toEqual(await rowsOf(synod, 'users'));
    }),
  );

  describe.each(['midway', 'atEnd'] as const)('that stands %s', (when) => {
    it(
      'cannot publish the half of a later restore',
      onCluster(async ({ synod, other }) => {
        await filled(synod);
        const saved = await save(synod);
        const later = (): Promise<void> => expect(restore(other, saved, { midway: stop })).rejects.toThrow('stopped');
        await expect(restore(synod, saved, { [when]: later })).rejects.toThrow(LOST);
        await expect(synod.collection('copy')).rejects.toThrow(UNFINISHED);
      }),
    );

    it(
      'writes nothing after a drop',
      onCluster(async ({ synod, other }) => {
        const users = await filled(other);
        const saved = await save(synod);
        await users.drop();
        await expect(restore(synod, saved, { to: 'users', [when]: () => users.drop() })).rejects.toThrow(LOST);
        expect(await rowsOf(synod, 'users')).toEqual([]);
      }),
    );
  });

  it(
    'can be abandoned, unlike a whole collection',
    onCluster(async ({ synod }) => {
      const users = await filled(synod);
      const saved = await save(synod);
      await expect(restore(synod, saved, { midway: stop })).rejects.toThrow('stopped');
      for (const name of ['users', 'copy']) await abandonRestore(synod.store, new Layout(name));
      await expect(restore(synod, saved)).rejects.toThrow('it is being dropped; finish that');
      await (await synod.collection('copy')).drop();
      expect([await rowsOf(synod, 'copy'), await users.find({}).count()]).toEqual([[], 20]);
    }),
  );
});

it(
  'a collection keeps its cursors under its own name, and a copy gets another secret',
  onCluster(async ({ synod }) => {
    const users = await filled(synod);
    const { cursor: after } = await users.find({}).page({ limit: 19 });
    const saved = await save(synod);
    await users.drop();
    await restore(synod, saved, { to: 'users' });
    await restore(synod, saved);
    expect((await (await synod.collection('users')).find({}).page({ after })).records).toEqual(USERS.slice(19));
    const secrets = (await save(synod)).rows.flatMap(({ value }) => /"cursorSecret":"[^"]+"/.exec(String(value)) ?? []);
    expect(new Set(secrets).size).toBe(2);
  }),
);
