import { randomUUID } from 'node:crypto';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { AnyRecord, RecordSchema } from '../api/declarations';
import { inMemory } from '../testing/memory-collections';

type Change = AnyRecord | ((record: AnyRecord) => AnyRecord);

const KEY = { id: 1 };
const DAY = '2030-01-31';
const named = <Shape extends z.ZodRawShape>(shape: Shape) => z.object({ id: z.number(), name: z.string(), ...shape });
const reversed = (record: AnyRecord) => ({ ...record, lines: (record['lines'] as unknown[]).toReversed() });
const LINES = [{ n: 1, note: 'newer' }, { n: 2 }];
const NEWER = { newer: 1, newest: 2, lines: LINES };
const VARIANTS = [named({ kind: z.literal('card'), number: z.string() }), named({ kind: z.literal('cash') })] as const;

describe.each([
  ['without derive', {}],
  ['with derive', { derive: () => ({}) }],
])('an update %s', (_name, declaration) => {
  /** Returns the stored record after an update, its error, and the warnings. No schema has checked the record before. */
  async function updated(schema: RecordSchema, fields: AnyRecord, change: Change) {
    const seen = { after: {} as unknown, error: '', warnings: [] as string[] };
    await inMemory(async (client) => {
      await client.things({}, [{ ...KEY, name: 'a', ...fields }]);
      const things = await client.things({ schema, ...declaration });
      seen.error = await things.update(KEY, change).then(() => '', String);
      seen.after = await things.get(KEY);
      seen.warnings = client.warnings;
    })();
    return seen;
  }

  it.each<[string, RecordSchema, AnyRecord, Change, AnyRecord]>([
    ['fills in a default', named({ level: z.number().default(1) }), {}, {}, { level: 1 }],
    [
      'fills in a random default',
      named({ code: z.string().default(() => randomUUID()) }),
      {},
      {},
      { code: expect.any(String) },
    ],
    ['trims a new text', named({ text: z.string().trim() }), { text: 'a' }, { text: ' b ' }, { text: 'b' }],
    ['coerces a new date', named({ at: z.coerce.date() }), { at: new Date(0) }, { at: DAY }, { at: new Date(DAY) }],
    ['coerces a text to the stored number', named({ n: z.coerce.number() }), { n: 1 }, { n: '1' }, { n: 1 }],
    [
      'takes the stored text in another spelling',
      named({ code: z.string().toUpperCase() }),
      { code: 'A' },
      { code: 'a' },
      { code: 'A' },
    ],
    ['coerces a new number', named({ n: z.coerce.number() }), { n: 1 }, { n: '2' }, { n: 2 }],
    [
      'keeps values from before a rule',
      named({ mail: z.string().trim().toLowerCase(), at: z.coerce.date(), tags: z.array(z.string().trim()) }),
      { mail: ' A', at: DAY, tags: [' old'] },
      (it) => ({ ...it, tags: [' new', ' old'] }),
      { mail: ' A', at: DAY, tags: ['new', ' old'] },
    ],
    [
      'keeps a newer field while it mends an invalid record',
      named({ zip: z.string() }),
      { zip: 7, newer: 1 },
      { zip: '007' },
      { zip: '007', newer: 1 },
    ],
    [
      'drops the field of a former variant',
      z.union(VARIANTS),
      { kind: 'card', number: '4', newer: 1 },
      { kind: 'cash' },
      { kind: 'cash', newer: 1 },
    ],
    [
      'keeps a newer field in a strict union',
      z.union([VARIANTS[0].strict(), VARIANTS[1].strict()]),
      { kind: 'cash', newer: 1 },
      { name: 'b' },
      { name: 'b', kind: 'cash', newer: 1 },
    ],
    [
      'keeps a stored field that a transform removes',
      named({ old: z.string().optional() }).transform(({ id, name }) => ({ id, name })),
      { old: 'x' },
      { name: 'b' },
      { name: 'b', old: 'x' },
    ],
    [
      'lets the schema sort a changed array',
      named({ tags: z.array(z.string()).transform((tags) => tags.toSorted()) }),
      { tags: ['b'] },
      { tags: ['b', 'a'] },
      { tags: ['a', 'b'] },
    ],
  ])('%s, without a warning', async (_case, schema, fields, change, expected) => {
    const after = { ...KEY, name: 'a', ...expected };
    expect(await updated(schema, fields, change)).toEqual({ after, error: '', warnings: [] });
  });

  it.each<[string, RecordSchema]>([
    ['zod', named({ lines: z.array(z.object({ n: z.number() })) })],
    ['strict zod', named({ lines: z.array(z.strictObject({ n: z.number() })) }).strict()],
    ['Valibot', v.object({ id: v.number(), name: v.string(), lines: v.array(v.object({ n: v.number() })) })],
    [
      'strict Valibot',
      v.strictObject({ id: v.number(), name: v.string(), lines: v.array(v.strictObject({ n: v.number() })) }),
    ],
    ...(['delete', 'reject'] as const).map((others): [string, RecordSchema] => [
      `ArkType with ${others}`,
      type({ '+': others, id: 'number', name: 'string', lines: type({ '+': others, n: 'number' }).array() }),
    ]),
  ])('keeps the fields of a newer release, also in elements that move: %s', async (_vendor, schema) => {
    const after = reversed({ ...KEY, name: 'a', ...NEWER });
    expect(await updated(schema, NEWER, reversed)).toEqual({ after, error: '', warnings: [] });
  });

  it.each<[string, RecordSchema, AnyRecord, Change, RegExp]>([
    ['an invalid value', named({ text: z.string().trim() }), { text: ' a' }, { text: 1 }, /fails its schema: text/],
    ['an invalid stored record', named({ level: z.number() }), {}, { name: 'b' }, /fails its schema: level/],
    ['a change of a newer field', named({}), { newer: 1 }, { newer: 2 }, /strips the field "newer"/],
    ['a new field that the schema does not know', named({}), {}, { admin: null }, /strips the field "admin"/],
    [
      'a new element with the unknown field of a stored one',
      named({ lines: z.array(z.object({ n: z.number() })) }),
      { lines: LINES },
      { lines: [{ n: 3, note: 'newer' }, ...LINES] },
      /strips the field "lines.note"/,
    ],
    [
      'to move an element with a newer field into another array',
      named({ lines: z.array(z.object({ n: z.number() })), later: z.array(z.object({ n: z.number() })) }),
      { lines: LINES, later: [] },
      { lines: [], later: LINES },
      /"lines.note" is stored, but not in the schema/,
    ],
    [
      'a new value for the field of a former variant',
      z.union(VARIANTS),
      { kind: 'card', number: '4' },
      { kind: 'cash', number: '5' },
      /strips the field "number"/,
    ],
    [
      'a new value for a field that the schema computes',
      named({ n: z.number(), twice: z.number() }).transform((it) => ({ ...it, twice: it.n * 2 })),
      { n: 1, twice: 2 },
      { twice: 3 },
      /undoes the change of the field "twice"/,
    ],
    ['a cycle', named({}), {}, (it) => Object.assign(it, { self: it }), /contains itself/],
    ['a new field in a strict object', named({}).strict(), { newer: 1 }, { admin: true }, /fails its schema.*admin/],
    [
      'the field of a former variant in a strict object',
      z.discriminatedUnion('kind', [VARIANTS[0].strict(), VARIANTS[1].strict()]),
      { kind: 'card', number: '4' },
      { kind: 'cash' },
      /fails its schema.*number/,
    ],
  ])('refuses %s, without a warning', async (_case, schema, fields, change, message) => {
    const after = { ...KEY, name: 'a', ...fields };
    const error: unknown = expect.stringMatching(message);
    expect(await updated(schema, fields, change)).toEqual({ after, error, warnings: [] });
  });
});

it(
  'an update shows a schema only the changed record, the stored one, and its own output',
  inMemory(async (client) => {
    const inputs: unknown[] = [];
    const record = (input: unknown): unknown => {
      inputs.push(input);
      return input;
    };
    const stored = { ...KEY, name: 'a', text: 'a', newer: 1 };
    await client.things({}, [stored]);
    const things = await client.things({ schema: z.preprocess(record, named({ text: z.string().trim() })) });
    await things.update(KEY, { text: ' b' });
    expect(inputs).toEqual([{ ...stored, text: ' b' }, stored, { ...KEY, name: 'a', text: 'b' }]);
  }),
);

it(
  'an update does not put an unknown field back by position if the schema sorts the array',
  inMemory(async (client) => {
    const lines = z.array(z.object({ n: z.number() })).transform((all) => all.toSorted((a, b) => a.n - b.n));
    await client.things({}, [{ ...KEY, name: 'a', lines: LINES }]);
    const things = await client.things({ schema: named({ lines }) });
    await expect(things.update(KEY, reversed)).rejects.toThrow('the field "lines.n" as it is stored');
  }),
);

it(
  'an update that meets a value from before a rule names the remedy, and succeeds after that migration',
  inMemory(async (client) => {
    await client.things({}, [{ ...KEY, name: 'a', code: 'Ab' }]);
    const things = await client.things({ schema: named({ code: z.string().toUpperCase() }) });
    await expect(things.update(KEY, { name: 'b' })).rejects.toThrow(/"code" as it is stored.*correct it with migrate/);
    await things.migrate((record) => ({ ...record, code: String(record['code']).toUpperCase() }));
    expect(await things.update(KEY, { name: 'b' })).toEqual({ ...KEY, name: 'b', code: 'AB' });
  }),
);
