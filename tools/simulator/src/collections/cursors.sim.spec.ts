import { allOf, type FieldCondition, gte, lt } from '@synod/sdk';
import { onCluster } from './quiet-cluster';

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
