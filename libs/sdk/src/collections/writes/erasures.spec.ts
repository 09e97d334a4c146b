import { z } from 'zod';
import type { AnyRecord } from '../../api/declarations';
import { inMemory } from '../../testing/memory-collections';

const KEY = { id: 1 };
const dropped = (field: string) => ({ kind: 'invalid-argument', details: { reason: 'value-dropped', field } });
const rename = ({ owner, ...rest }: AnyRecord): AnyRecord => ({ ...rest, assignee: owner });

it.each<[string, AnyRecord, (record: AnyRecord) => AnyRecord]>([
  ['assignee', { owner: 'ada' }, rename],
  ['task.assignee', { task: { owner: 'ada' } }, (old) => ({ ...old, task: rename(old['task'] as AnyRecord) })],
  ['all.0.assignee', { all: [{ owner: 'ada' }] }, (old) => ({ ...old, all: (old['all'] as AnyRecord[]).map(rename) })],
])('a second rename does not erase %s', (field, fields, change) =>
  inMemory(async (client) => {
    const things = await client.things({}, [{ ...KEY, ...fields }]);
    await things.migrate(change);
    await expect(things.migrate(change)).rejects.toMatchObject(dropped(field));
    await expect(client.synod.transaction((tx) => things.in(tx).find(KEY).updateMany(change))).rejects.toThrow(
      'returns undefined',
    );
    expect(await things.get(KEY)).toEqual(change({ ...KEY, ...fields }));
  })(),
);

it(
  'a migration may return undefined for a missing, null or derived field, and may leave a field out',
  inMemory(async (client) => {
    const things = await client.things({ derive: () => ({ sum: 1 }) }, [{ ...KEY, empty: null, old: 1 }]);
    await things.migrate(() => ({ ...KEY, missing: undefined, empty: undefined, sum: undefined }));
    expect(await things.get(KEY)).toStrictEqual({ ...KEY, sum: 1 });
  }),
);

it(
  'an upsert that returns a part neither erases nor resets a field, unless the part has the key',
  inMemory(async (client) => {
    const schema = z.object({
      id: z.int(),
      n: z.int(),
      owner: z.string().optional(),
      state: z.string().default('open'),
    });
    const things = await client.things({ schema }, [{ ...KEY, n: 1, owner: 'ada', state: 'closed' }]);
    await expect(things.upsert(KEY, () => ({ n: 2, state: 'closed' }))).rejects.toMatchObject(dropped('owner'));
    await expect(things.upsert(KEY, () => ({ n: 2, owner: 'ada' }))).rejects.toMatchObject(dropped('state'));
    expect(await things.upsert(KEY, () => ({ ...KEY, n: 2 }))).toEqual({ ...KEY, n: 2, state: 'open' });
    expect(await things.upsert(KEY, () => ({ n: 3 }))).toEqual({ ...KEY, n: 3, state: 'open' });
  }),
);

it(
  'a coerced date refuses null, unless it is nullable',
  inMemory(async (client) => {
    const schema = z.object({ id: z.int(), at: z.coerce.date(), end: z.coerce.date().nullable() });
    const things = await client.things({ schema });
    await expect(things.put({ ...KEY, at: null, end: null })).rejects.toMatchObject(dropped('at'));
    expect(await things.put({ ...KEY, at: 0, end: null })).toEqual({ ...KEY, at: new Date(0), end: null });
    await expect(things.update(KEY, { at: null })).rejects.toMatchObject(dropped('at'));
  }),
);

it(
  'the error of an update names what its function has returned',
  inMemory(async (client) => {
    const things = await client.things({}, [KEY]);
    await expect(things.update(KEY, (() => undefined) as never)).rejects.toThrow('has returned undefined');
    await expect(things.update(KEY, (() => Promise.resolve(KEY)) as never)).rejects.toThrow('has returned a promise');
  }),
);
