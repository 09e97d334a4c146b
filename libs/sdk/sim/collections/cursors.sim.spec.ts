import { Namespace } from '@synod/messages';
import { StoreAdmin } from '@synod/metadata';
import { decodeDefinition, Layout } from '@synod/records';
import { OLDEST_STORE_VERSION } from '@synod/runtime';
import { allOf, type Client, type FieldCondition, gte, lt } from '@synod/sdk';
import { addCursorSecrets } from '@synod/store-client';
import { onCluster } from '@synod/simulator';

type Bounds = FieldCondition<number>;

it(
  'a cursor survives a moved bound, and belongs to its collection, index, values and direction',
  onCluster(async ({ synod }) => {
    const declaration = { key: ['id'], indexes: { byTime: ['tenant', 'at'], byId: ['tenant', 'id'] } };
    const events = await synod.collection('events', declaration);
    const others = await synod.collection('others', declaration);
    for (let id = 1; id <= 12; id++) await events.put({ id, tenant: id <= 6 ? 'a' : 'b', at: id });
    const within = (at: Bounds) => events.find({ tenant: 'a', at }, { index: 'byTime' });
    const secondPage = async (at: Bounds, reverse = false): Promise<string> => {
      const { cursor: after } = await within(gte(0)).page({ limit: 2, reverse });
      return (await within(at).page({ after, reverse })).records.map(({ id }) => id).join('');
    };
    expect(await secondPage(gte(1))).toBe('3456');
    expect(await secondPage(allOf(gte(4), lt(6)))).toBe('45');
    expect(await secondPage(lt(2))).toBe('');
    expect(await secondPage(lt(3), true)).toBe('21');
    expect(await secondPage(gte(6), true)).toBe('');

    const { cursor: after } = await within(gte(0)).page({ limit: 2 });
    for (const query of [
      events.find({ tenant: 'b', at: gte(0) }, { index: 'byTime' }),
      events.find({}, { index: 'byTime' }),
      others.find({ tenant: 'a', at: gte(0) }, { index: 'byTime' }),
    ])
      await expect(query.page({ after })).rejects.toThrow('not a cursor');
    const byId = events.find({ tenant: 'a', id: gte(0) }, { index: 'byId' });
    await expect(byId.page({ after })).rejects.toThrow('a cursor of an index that the query can no longer read');
    await expect(within(gte(0)).page({ after, reverse: true })).rejects.toThrow('not a cursor');

    // The same holds for keys, also if no key lies between the cursor and the new bound.
    for (const key of ['1', '2', '3']) await synod.kv.put(key, '');
    const keys = synod.kv.entries({ start: '1', end: '9' }, { limit: 2 });
    await keys.toArray();
    const rest = [{ start: '1', end: '2' }, { after: keys.cursor }] as const;
    expect(await synod.kv.entries(...rest).toArray()).toEqual([]);
    await synod.transaction(async (tx) => tx.putJson('rest', await tx.entries(...rest).toArray()));
    expect(await synod.kv.getJson('rest')).toEqual([]);
  }),
);

const PEOPLE = { key: ['id'], indexes: { byTeam: ['team', 'mail'] } };
const showsMail = (cursor = ''): boolean => Buffer.from(cursor, 'base64url').includes('private');

async function namesIn(synod: Client) {
  const people = await synod.collection('people', PEOPLE);
  for (const id of [1, 2, 3]) await people.put({ id, team: 'red', name: `n${id}`, mail: `private-${id}` });
  return people.find({ team: 'red' }, { select: ['name'] });
}

async function secretOf({ store }: Client, name: string): Promise<string | undefined> {
  const { value } = await store.direct.get(new Layout(name).prefix);
  return decodeDefinition(name, value as Buffer).cursorSecret;
}

it(
  'an encrypted cursor costs no request, and outlives its process, its record and changes of the indexes',
  onCluster(async ({ synod, other, requests }) => {
    const names = await namesIn(synod);
    requests.length = 0;
    const { cursor: after } = await names.page({ limit: 1 });
    await names.page({ after });
    expect([showsMail(after), requests.filter((kind) => kind !== 'timestamps')]).toEqual([false, ['query', 'query']]);

    const people = await other.collection('people', { key: ['id'], indexes: { byName: ['name'] } });
    await people.dropIndex('byName');
    await people.delete({ id: 1 });
    const { records } = await people.find({ team: 'red' }, { select: ['name'] }).page({ after });
    expect(records).toEqual([{ name: 'n2' }, { name: 'n3' }]);
    expect(JSON.stringify([await other.collections(), await names.explain()])).not.toContain(
      await secretOf(synod, 'people'),
    );
  }),
);

it(
  'cursors keep format 1 until the upgrade is finalized, and then every collection gets its own secret, once',
  onCluster(
    async ({ synod, other, asOperator }) => {
      const names = await namesIn(synod);
      const inShop = Namespace.of('shop').qualify('people');
      const { value } = await synod.store.direct.get(new Layout('people').prefix);
      await synod.store.transactions.run(async (tx) => {
        const [key, broken] = [new Layout(inShop).prefix, new Layout('broken').prefix];
        await Promise.all([tx.get(key), tx.get(broken)]);
        tx.write({ key, value });
        tx.put(broken, 'no definition');
      });
      await addCursorSecrets(other.store);
      const { cursor: older } = await names.page({ limit: 1 });
      expect(showsMail(older)).toBe(true);

      await new StoreAdmin(asOperator()).finalizeUpgrade();
      await addCursorSecrets(other.store);
      const { records, cursor } = await names.page({ limit: 1, after: older });
      expect([records, showsMail(cursor)]).toEqual([[{ name: 'n2' }], false]);
      expect(new Set([undefined, await secretOf(synod, 'people'), await secretOf(synod, inShop)]).size).toBe(3);

      await addCursorSecrets(other.store);
      expect((await names.page({ after: cursor })).records).toEqual([{ name: 'n3' }]);
    },
    { initialStoreVersion: OLDEST_STORE_VERSION },
  ),
);
