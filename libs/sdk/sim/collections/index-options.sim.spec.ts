import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Layout } from '@synod/records';
import {
  anyOf,
  type Client,
  type Collection,
  contains,
  equals,
  gte,
  type IndexDeclaration,
  not,
  oneOf,
  startsWith,
} from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { hexRowsOf } from './stored-rows';

const { prefix } = new Layout('users');
const BY_MAIL = { fields: ['mail'], unique: true, where: { deletedAt: null }, ignoreCase: true };
const DUPLICATE = { kind: 'already-exists', details: { index: 'byMail' } };

async function declare(synod: Client, byMail?: object): Promise<Collection> {
  await synod.collection('users', { key: ['id'], indexes: byMail ? { byMail: byMail as IndexDeclaration } : {} });
  return synod.collection('users');
}

it(
  'a value is unique among the records that match, in any letter case',
  onCluster(async ({ synod }) => {
    const users = await declare(synod, BY_MAIL);
    await users.insert({ id: 1, mail: 'Änne' });
    await expect(users.insert({ id: 2, mail: 'äNNE', deletedAt: null })).rejects.toMatchObject(DUPLICATE);
    await users.insert({ id: 2, mail: 'Änne', deletedAt: new Date(1) });
    await expect(users.update({ id: 2 }, { deletedAt: null })).rejects.toMatchObject(DUPLICATE);
    await users.update({ id: 1 }, { mail: 'ÄNNE' });
    await synod.transaction(async (tx) => {
      await users.in(tx).update({ id: 1 }, { deletedAt: new Date(2) });
      await users.in(tx).update({ id: 2 }, { deletedAt: null });
    });
    // The entry now belongs to the other record.
    await users.delete({ id: 1 });
    const left = { id: 2, mail: 'Änne', deletedAt: null };
    expect(
      await users.find({ mail: equals('äNNe', { ignoreCase: true }), deletedAt: null }, { index: 'byMail' }).toArray(),
    ).toEqual([left]);
    expect(await users.findOne({ mail: equals('änne', { ignoreCase: true }), deletedAt: null })).toEqual(left);
    expect(await users.findOne({ mail: 'änne', deletedAt: null })).toBeUndefined();
    expect(await users.check()).toEqual({ records: 1, entries: 1, problems: [] });
  }),
);

it(
  'only the named fields ignore case, and the condition has its own option',
  onCluster(async ({ synod }) => {
    const where = { role: equals('admin', { ignoreCase: true }) };
    const users = await declare(synod, { fields: ['tenant', 'mail'], unique: true, ignoreCase: ['mail'], where });
    await users.insert({ id: 1, tenant: 'a', mail: ['x', 'X', 'y'], role: 'ADMIN' });
    await users.insert({ id: 2, tenant: 'A', mail: 'x', role: 'admin' });
    await expect(users.insert({ id: 3, tenant: 'a', mail: 'Y', role: 'Admin' })).rejects.toMatchObject(DUPLICATE);
    expect(await users.check()).toEqual({ records: 2, entries: 3, problems: [] });
  }),
);

it(
  'a build judges only the records that match',
  onCluster(async ({ other: synod }) => {
    const users = await declare(synod);
    for (let id = 0; id < 12; id++) await users.insert({ id, mail: id % 2 ? 'a' : { unsortable: true }, deletedAt: 1 });
    await users.insert({ id: 20, mail: 'a' });
    await users.insert({ id: 21, mail: 'A' });
    await expect(declare(synod, BY_MAIL)).rejects.toThrow('the same mail: {"id":20} and {"id":21};');
    await users.update({ id: 21 }, { deletedAt: 1 });
    await declare(synod, BY_MAIL);
    expect(await users.check()).toEqual({ records: 14, entries: 1, problems: [] });
    await users.dropIndex('byMail');
    await declare(synod, { fields: ['id'], where: {}, ignoreCase: [] });
    await declare(synod, { fields: ['id'] });
  }),
);

it(
  'a record expires with the entries that it has at that time',
  onCluster(async ({ synod, sleep }) => {
    const users = await declare(synod, BY_MAIL);
    await users.insert({ id: 1, mail: 'Leaves' }, { ttlMs: 2_000 });
    await users.insert({ id: 2, mail: 'Enters', deletedAt: 1 }, { ttlMs: 2_000 });
    await users.update({ id: 1 }, { deletedAt: 1 });
    await users.update({ id: 2 }, { deletedAt: null });
    await users.insert({ id: 3, mail: 'leaves' });
    await sleep(10_000);
    expect(await users.check()).toEqual({ records: 1, entries: 1, problems: [] });
  }),
);

it(
  'a declaration may reword the options of an index, but not change them',
  onCluster(async ({ synod }) => {
    const index = { fields: ['a', 'b'], where: anyOf({ a: 1 }, { b: gte(2) }), ignoreCase: true };
    const described = {
      fields: ['a', 'b'],
      unique: false,
      where: '{"$anyOf":[{"a":1},{"b":{"$gte":2}}]}',
      ignoreCase: ['a', 'b'],
    };
    const users = await declare(synod, index);
    await declare(synod, described);
    await declare(synod, { ...index, where: anyOf({ b: gte(2) }, { a: 1 }), ignoreCase: ['b', 'a'] });
    for (const change of [{ where: undefined }, { where: { a: 1 } }, { ignoreCase: false }, { ignoreCase: ['a'] }]) {
      await expect(declare(synod, { ...index, ...change })).rejects.toThrow(
        `its index byMail is ["a","b"] ignoring the case of ["a","b"] where ${described.where}, but`,
      );
    }
    expect((await users.describe()).indexes).toEqual([{ ...described, name: 'byMail', state: 'ready' }]);
  }),
);

it(
  'a wrong option is refused by its name, and stores nothing',
  onCluster(async ({ synod }) => {
    for (const [options, problem] of [
      [{ where: { a: undefined } }, 'where, the field "a" is undefined'],
      [{ where: { a: { $exists: false } } }, 'where, the field "a" is a plain object'],
      [{ where: null }, 'where, a condition is null'],
      [{ where: () => true }, 'where, a condition is a function'],
      [{ where: 'a IS NULL' }, 'where, the condition'],
      [{ where: { a: oneOf([]) } }, 'where, the condition matches no record'],
      [{ where: { a: 'x'.repeat(5_000) } }, 'where, the condition has 5008 bytes'],
      [{ ignoreCase: 'mail' }, 'ignoreCase must be'],
      [{ ignoreCase: ['name'] }, 'ignoreCase must be'],
    ] as const) {
      await expect(declare(synod, { fields: ['mail'], ...options })).rejects.toMatchObject({
        kind: 'invalid-argument',
        message: expect.stringContaining(`indexes.byMail.${problem}`) as string,
      });
    }
    expect(await synod.collections()).toEqual([]);
  }),
);

describe('the rows of format 3', () => {
  const sample = path.resolve(__dirname, '../../../models/records/testdata/collection-rows-3.json');
  const frozenRows = (): [string, string][] => JSON.parse(readFileSync(sample, 'utf8')) as [string, string][];
  const where = anyOf(
    { deletedAt: gte(new Date(5)), 'a.b': not(oneOf([1n, 'x'])) },
    { mail: startsWith('οδ', { ignoreCase: true }) },
    { $note: contains('b') },
  );
  const declaration = { key: ['id'], indexes: { byMail: BY_MAIL, some: { fields: ['mail'], where } } };
  const records = [
    { id: 'A', mail: ['ΟΔΟΣ', 'İẞ\0Ж', 7] },
    { id: 'B', mail: 'Ada', deletedAt: new Date(5) },
    { id: 'C', mail: 'Ada', deletedAt: new Date(5), a: [{ b: 2 }, { b: 1n }] },
    { id: 'D', deletedAt: [], $note: 'abc' },
  ];

  it(
    'are those that the SDK writes, but for the number of the format',
    onCluster(async ({ synod }) => {
      const users = await synod.collection('users', declaration);
      for (const record of records) await users.insert(record);
      const rows = await hexRowsOf(synod, prefix);
      const [three, four] = [3, 4].map((format) => Buffer.from(`{"format":${format},`).toString('hex')) as [
        string,
        string,
      ];
      expect(rows).toEqual(frozenRows().map(([key, value]) => [key, value.replace(three, four)]));
    }),
  );

  it(
    'open whole',
    onCluster(async ({ synod }) => {
      await synod.store.spans.found(prefix);
      await synod.store.transactions.run(async (tx) => {
        await tx.get(prefix);
        for (const [key, value] of frozenRows()) tx.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'));
      });
      const users = await synod.collection('users', declaration);
      expect(await users.find({}).toArray()).toEqual(records);
      expect(await users.check()).toEqual({ records: 4, entries: 9, problems: [] });
    }),
  );
});
