import { type } from 'arktype';
import { z } from 'zod';
import type { Collection } from '../api/collections';
import type { AnyRecord } from '../api/declarations';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';
import { anyOf, contains, endsWith, hasWords, lt, not, oneOf, some, startsWith } from './operators';
import { countOf, many, one } from './relations/builders';

const Task = z.object({
  tenant: z.string(),
  id: z.int(),
  status: z.enum(['open', 'closed']).default('open'),
  owner: z.string().nullish(),
  at: z.date().optional(),
  big: z.bigint().optional(),
  lines: z.array(z.object({ sku: z.string() })).optional(),
});
const KEY = { tenant: 'a', id: 1 };
const RECORDS = [
  { ...KEY, owner: 'ada' },
  { tenant: 'a', id: 2, owner: 'bob' },
  { tenant: 'b', id: 1, owner: 'ada' },
];

function tasksOf({ things }: MemoryCollections, declaration: object = {}): Promise<Collection> {
  return things({ schema: Task, key: ['tenant', 'id'], ...declaration }, RECORDS);
}

/** Turns an error that a call throws at once into a rejection. */
async function attempt(call: () => unknown): Promise<unknown> {
  return await call();
}

describe('a handle with a schema', () => {
  const LACKS = 'is not in the schema';
  const deleting = (condition: unknown) => (tasks: Collection) => tasks.find(condition as never).deleteMany();
  const including = (tasks: Collection, relation: unknown): unknown =>
    tasks.find({}, { include: { related: relation as never } }).toArray();

  it.each<[string, string, (tasks: Collection) => unknown]>([
    ['null for an unknown field', `"onwer" ${LACKS}`, deleting({ onwer: null })],
    ['an unknown field under not', `"staus" ${LACKS}`, deleting(anyOf({ id: 9 }, { staus: not('open') }))],
    ['an unknown nested field', `"lines.skuu" ${LACKS}`, deleting({ 'lines.skuu': null })],
    ['an unknown field in some', `"lines.skuu" ${LACKS}`, deleting({ lines: not(some({ skuu: 'a' })) })],
    ['a path into a text', `"owner.name" ${LACKS}`, deleting({ 'owner.name': null })],
    ['an unknown field in a search', LACKS, deleting(not(hasWords('a', { fields: ['owner', 'titel'] })))],
    ['a text for a number', 'is a number in the schema, and is compared with a text', deleting({ id: not('1') })],
    ['one wrong value in a list', 'compared with a text', deleting({ id: not(oneOf([1, '2'])) })],
    ['a number for a Date', 'is a Date in the schema', deleting({ at: lt(5) })],
    ['a number for a bigint', 'is a bigint in the schema', deleting({ big: not(5) })],
    ['a prefix of a number', 'compared with a text', deleting({ id: not(startsWith('1')) })],
    ['an unlisted text under not', 'the schema does not list', deleting({ status: not('opne') })],
    ['a key of another type', 'compared with a text', (tasks) => tasks.delete({ tenant: 'a', id: '1' })],
    ['a read by a key of another type', 'compared with a text', (tasks) => tasks.get({ tenant: 'a', id: '1' })],
    ['an unknown field in if', LACKS, (tasks) => tasks.delete(KEY, { if: { onwer: null } })],
    ['null for an unknown field beside the key', LACKS, (tasks) => tasks.delete({ ...KEY, token: null })],
    ['an operator for an unknown field beside the key', LACKS, (tasks) => tasks.delete({ ...KEY, onwer: not('a') })],
    ['an unknown field in findOne', LACKS, (tasks) => tasks.findOne({ onwer: not('a') })],
    ['a watch of another type', 'compared with a number', (tasks) => tasks.watch({ tenant: 1 })],
    ['an unknown sort', LACKS, (tasks) => tasks.find({}, { sort: { onwer: 'asc' } })],
    ['an unknown select', LACKS, (tasks) => tasks.find({}, { select: ['onwer'] })],
    ['an unknown total', LACKS, (tasks) => tasks.find({}).aggregate({ sum: ['m'] })],
    ['a field that unchecked does not name', LACKS, (tasks) => tasks.find({ onwer: null }, { unchecked: ['on'] })],
    ['an unknown related field', LACKS, (tasks) => including(tasks, many(tasks, { tenant: 'tenant', di: 'id' }))],
    ['an unknown field of a parent', LACKS, (tasks) => including(tasks, many(tasks, { tenant: 'tenant', id: 'di' }))],
    ['a join of two types', 'of one type', (tasks) => including(tasks, many(tasks, { tenant: 'tenant', id: 'owner' }))],
    [
      'an unknown field in the where of a relation',
      LACKS,
      (tasks) => including(tasks, countOf(tasks, { tenant: 'tenant' }, { where: { onwer: null } })),
    ],
  ])('refuses %s', (_name, message, call) =>
    inMemory(async (client) => {
      const tasks = await tasksOf(client);
      await expect(attempt(() => call(tasks))).rejects.toMatchObject({
        kind: 'invalid-argument',
        message: expect.stringContaining(message) as string,
      });
      expect(await tasks.find({}).count()).toBe(RECORDS.length);
    })(),
  );

  it.each([
    { key: ['tennant', 'id'] },
    { indexes: { u: { fields: ['tenant', 'onwer'], unique: true } } },
    { indexes: { u: { words: ['onwer'] } } },
    { indexes: { u: { fields: ['owner'], where: { onwer: null } } } },
  ])('refuses the declaration %j, and stores nothing', (declaration) =>
    inMemory(async (client) => {
      await expect(tasksOf(client, declaration)).rejects.toThrow(LACKS);
      await expect(client.synod.collection('things')).rejects.toMatchObject({ kind: 'not-found' });
    })(),
  );

  it(
    'reaches records that are older than the schema',
    inMemory(async (client) => {
      const tasks = await tasksOf(client);
      const old = await (
        await client.synod.collection('things', undefined, { raw: true })
      ).put({ tenant: 'c', id: 1, gone: null, owner: 7 });
      expect(await tasks.find({ status: null }).count()).toBe(1);
      expect(await tasks.find({ status: 'legacy' }).count()).toBe(0);
      expect(await tasks.get(old)).toEqual(old);
      const query = tasks.find({ gone: null, owner: 7 }, { unchecked: ['gone', 'owner'] });
      expect(await query.updateMany({ owner: '7', status: 'open' })).toMatchObject({ changed: 1 });
    }),
  );

  const Tree = z.object({
    n: z.int(),
    get kids() {
      return z.array(Tree);
    },
  });
  const withValue = (v: z.ZodType): z.ZodType => z.object({ id: z.int(), v });

  it.each<[string, unknown, AnyRecord, AnyRecord | undefined]>([
    ['a loose object', z.looseObject({ id: z.int() }), { other: 1 }, { id: 'a' }],
    ['a record', withValue(z.record(z.string(), z.int())), { 'v.any': 1 }, { 'v.any': 'a' }],
    ['a union of values', withValue(z.union([z.int(), z.date()])), { v: oneOf([1, new Date()]) }, { v: 'a' }],
    [
      'a union of records',
      z.union([withValue(z.int()), z.object({ id: z.int(), w: z.int() })]),
      { v: 1, w: 1 },
      { x: 1 },
    ],
    ['an intersection', withValue(z.int()).and(z.object({ w: z.int() })), { v: 1, w: 1 }, { x: 1 }],
    ['a tuple', withValue(z.tuple([z.int(), z.string()])), { v: oneOf([1, 'a']) }, { v: true }],
    ['a tree', withValue(Tree), { 'v.kids.kids.n': 1 }, { 'v.kids.kids.m': 1 }],
    ['any JSON', withValue(z.json()), { 'v.a.b': 1, v: 'a' }, { w: 1 }],
    ['a name with a dot', withValue(z.object({ 'a.b': z.int() })), { 'v.a.b': 1 }, { 'v.a': 1 }],
    ['a transform of a field', withValue(z.string().transform(Number)), { v: 1 }, { w: 1 }],
    ['a transform of the record', withValue(z.int()).transform((record) => record), { w: 1 }, undefined],
    ['bytes', withValue(z.instanceof(Uint8Array)), { v: Buffer.from('a') }, undefined],
    ['a literal bigint', withValue(z.literal(1n)), { v: 1n }, undefined],
    ['ArkType', type({ id: 'number', at: 'Date', big: 'bigint' }), { at: new Date(), big: 1n, other: 1 }, { at: 1 }],
    ['a strict ArkType', type({ '+': 'reject', id: 'number' }), { id: 1 }, { other: null }],
  ])('follows the shape of %s', (_name, schema, fitting, unfit) =>
    inMemory(async (client) => {
      const things = await client.things({ schema: schema as never });
      expect(await things.find(fitting as never).count()).toBe(0);
      if (unfit !== undefined) expect(() => things.find(unfit as never)).toThrow('in the schema');
    })(),
  );
});

it.each([startsWith(''), endsWith(''), contains('', { ignoreCase: true })])(
  'a deletion by an empty text needs all: true (%#)',
  (owner) =>
    inMemory(async (client) => {
      const tasks = await tasksOf(client, { schema: undefined });
      await expect(tasks.find({ owner }).deleteMany()).rejects.toThrow('pass all: true');
      await expect(tasks.find(anyOf({ id: 9 }, { owner })).deleteMany()).rejects.toThrow('pass all: true');
      expect(await tasks.find({ tenant: 'b', owner }).deleteMany()).toMatchObject({ changed: 1 });
      expect(await tasks.find({ owner }).deleteMany({ all: true })).toMatchObject({ changed: 2 });
    })(),
);

describe('a relation between collections whose keys begin with a tenant', () => {
  const related = async (tasks: Collection, relation: unknown): Promise<unknown> =>
    (await tasks.findOne(KEY, { include: { related: relation as never } }))?.['related'];

  it(
    'must name the tenant',
    inMemory(async (client) => {
      const tasks = await tasksOf(client, { schema: undefined });
      for (const relation of [
        many(tasks, { id: 'id' }),
        countOf(tasks, { owner: 'owner' }),
        one(tasks, { id: 'id' }, { sort: { tenant: 'desc' } }),
        many(tasks, { tenant: 'tenant' }, { include: { inner: many(tasks, { id: 'id' }) } }),
      ])
        await expect(related(tasks, relation)).rejects.toThrow('does not join on "tenant"');
      expect(await related(tasks, countOf(tasks, { tenant: 'tenant', id: 'id' }))).toBe(1);
      expect(await related(tasks, countOf(tasks, { id: 'id' }, { where: { tenant: 'b' } }))).toBe(1);
      expect(await related(tasks, countOf(tasks, { id: 'id' }, { across: ['tenant'] }))).toBe(2);
    }),
  );

  it(
    'may join on a unique index instead',
    inMemory(async ({ things }) => {
      const indexes = { byCode: { fields: ['code'], unique: true } };
      const tasks = await things({ key: ['tenant', 'id'], indexes }, [{ ...KEY, code: 'x' }]);
      expect(await related(tasks, countOf(tasks, { code: 'code' }))).toBe(1);
    }),
  );
});
