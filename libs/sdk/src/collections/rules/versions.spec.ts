import { z } from 'zod';
import { inMemory } from '../../testing/memory-collections';
import { gte } from '../operators';
import { ref } from './ref';

const first = {
  version: 1,
  indexes: { byN: { fields: ['n'], unique: true } },
  checks: { notNegative: { n: gte(0) } },
  references: { parent: ref('things', { id: 'parentId' }) },
};

it(
  'a declaration with a lower version opens the collection, and changes nothing',
  inMemory(async (client) => {
    const newer = await client.things({ version: 2, schema: z.looseObject({ id: z.int() }), indexes: { byN: ['m'] } });
    const before = await newer.describe();
    const older = await client.things({ ...first, schema: z.looseObject({ id: z.number() }), derive: () => ({}) });
    await older.ready();
    await older.put({ id: 1, n: -1, parentId: 7 });
    expect(await newer.describe()).toEqual(before);
  }),
);

it(
  'a declaration with a lower version and another key is refused',
  inMemory(async (client) => {
    await client.things({ version: 2 });
    await expect(client.things({ version: 1, key: ['n'] })).rejects.toThrow('a key cannot change');
  }),
);

it.each([
  ['dropIndex', 'byN'],
  ['dropCheck', 'notNegative'],
  ['dropReference', 'parent'],
] as const)('what %s has removed returns only with a higher version', (drop, name) =>
  inMemory(async (client) => {
    const things = await client.things(first);
    const whole = await things.describe();
    await things[drop](name);
    const dropped = await things.describe();
    expect(dropped).not.toEqual(whole);

    await expect(client.things(first)).rejects.toMatchObject({
      kind: 'failed-precondition',
      message: expect.stringContaining(
        `${name} was dropped at version 1; leave it out, or declare version: 2`,
      ) as string,
      details: { reason: 'declaration-outdated' },
    });
    await client.things({ ...first, version: 0 });
    expect(await things.describe()).toEqual(dropped);

    await client.things({ ...first, version: 2 });
    expect(await things.describe()).toEqual({ ...whole, version: 2 });
  })(),
);

it(
  'the name of a dropped index is free for other fields',
  inMemory(async (client) => {
    await (await client.things({ indexes: { byN: ['n'] } })).dropIndex('byN');
    const things = await client.things({ indexes: { byN: ['m', 'n'] } });
    expect((await things.describe()).indexes).toMatchObject([{ name: 'byN', fields: ['m', 'n'] }]);
  }),
);

it(
  'a rule of a stored name must have the stored form',
  inMemory(async (client) => {
    await client.things(first);
    const cascading = { parent: ref('things', { id: 'parentId' }, { onDelete: 'cascade' }) };
    for (const change of [{ checks: { notNegative: { n: gte(1) } } }, { references: cascading }])
      await expect(client.things({ ...first, ...change, version: 2 })).rejects.toMatchObject({
        details: { reason: 'declaration-differs' },
      });
  }),
);

it(
  'only a higher version that says so removes the shape and the mark of derive',
  inMemory(async (client) => {
    const schema = z.object({ id: z.int() });
    const things = await client.things({ schema, derive: () => ({}) });
    const guards = async () => {
      const { derives, shape } = await things.describe();
      return { derives, hasShape: shape !== undefined };
    };
    for (const declaration of [
      {},
      { schema },
      { shape: null },
      { version: 1 },
      { version: 2, shape: { type: 'object' } },
    ]) {
      await client.things(declaration);
      expect(await guards()).toEqual({ derives: true, hasShape: true });
    }
    await client.things({ version: 3, schema });
    expect(await guards()).toEqual({ derives: undefined, hasShape: true });
    await client.things({ version: 4, derive: () => ({}) });
    expect(await guards()).toEqual({ derives: true, hasShape: true });
    await client.things({ version: 5, shape: null });
    expect(await things.describe()).toEqual({ name: 'things', key: ['id'], indexes: [], version: 5 });
  }),
);

it(
  'a process that declares what is stored writes nothing',
  inMemory(async (client) => {
    const declaration = () => ({ ...first, schema: z.looseObject({ id: z.int() }) });
    await client.things(declaration());
    client.requests.length = 0;
    await client.things(declaration());
    expect(new Set(client.requests.map(({ kind }) => kind))).toEqual(new Set(['read', 'get']));
  }),
);
