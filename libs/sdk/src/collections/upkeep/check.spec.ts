import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { AnyRecord, RecordSchema } from '../../api/declarations';
import { inMemory, numbered } from '../../testing/memory-collections';

const TEXT = '2030-01-31T00:00:00.000Z';
const DATE = new Date(TEXT);
const AS_TEXT = /^x: is stored as text, but the schema makes it a date$/;
const FILLED = /^x: is not stored, but the schema fills it in$/;
const zod = (x: z.ZodType) => z.object({ id: z.number(), x });
const valibot = (x: v.GenericSchema) => v.object({ id: v.number(), x });

it.each<[name: string, schema: RecordSchema, right: unknown, wrong: unknown, reason: RegExp]>([
  ['a date of zod', zod(z.date()), DATE, TEXT, /^x: .*expected date/],
  ['a date of Valibot', valibot(v.date()), DATE, TEXT, /^x: .*Expected Date/],
  ['a date of ArkType', type({ id: 'number', x: 'Date' }), DATE, TEXT, /^x: .*must be a Date/],
  ['a coerced date of zod', zod(z.coerce.date()), DATE, TEXT, AS_TEXT],
  [
    'a coerced date of Valibot',
    valibot(
      v.pipe(
        v.unknown(),
        v.transform((x) => new Date(x as string)),
      ),
    ),
    DATE,
    TEXT,
    AS_TEXT,
  ],
  ['a coerced date of ArkType', type({ id: 'number', x: 'Date | string.date.parse' }), DATE, TEXT, AS_TEXT],
  ['a default of zod', zod(z.number().default(1)), 2, undefined, FILLED],
  ['a default of Valibot', valibot(v.optional(v.number(), 1)), 2, undefined, FILLED],
  ['a default of ArkType', type({ id: 'number', x: 'number = 1' }), 2, undefined, FILLED],
  ['a coerced bigint', zod(z.coerce.bigint()), 1n, 1, /as a number, but the schema makes it a bigint/],
  ['a fallback', zod(z.number().catch(0)), 1, null, /as null, but the schema makes it a number/],
  ['a trimmed text', zod(z.string().trim()), 'a', ' a', /^x: is stored with a value that the schema changes/],
  ['bytes', zod(z.custom((x) => ArrayBuffer.isView(x))), Buffer.from('a'), 'YQ==', /^x: /],
  [
    'a date in an array',
    zod(z.array(z.object({ at: z.coerce.date() }))),
    [{ at: DATE, newer: 1 }],
    [{ at: DATE }, { at: TEXT }],
    /^x\.1\.at: is stored as text/,
  ],
  ['a strict object', zod(z.strictObject({})), {}, { extra: 1 }, /extra/],
  ['an asynchronous rule', zod(z.number().refine((x) => Promise.resolve(x > 0), 'too low')), 1, 0, /^x: too low$/],
  [
    'a rule that throws',
    valibot(
      v.pipe(
        v.string(),
        v.check((x) => JSON.parse(x) === 1),
      ),
    ),
    '1',
    '{',
    /SyntaxError/,
  ],
  ['a rule that quotes a long value', valibot(v.number()), 1, 'a'.repeat(50_000), /^.{1000}…$/],
])('check lists only the record that does not fit %s', (_name, schema, right, wrong, reason) =>
  inMemory(async (client) => {
    await client.things({}, [
      { id: 1, x: right, newer: true },
      { id: 2, x: wrong },
    ]);
    expect(await (await client.things({ schema })).check()).toEqual({
      records: 2,
      entries: 0,
      problems: [],
      invalidCount: 1,
      invalid: [{ key: { id: 2 }, reason: expect.stringMatching(reason) as string }],
    });
  })(),
);

it(
  'check lists 100 records, counts all, and passes each to onInvalid',
  inMemory(async (client) => {
    await client.things({}, numbered(130));
    const things = await client.things({ schema: zod(z.date()) });
    const keys: AnyRecord[] = [];
    const { invalid, invalidCount } = await things.check({ onInvalid: ({ key }) => keys.push(key) });
    expect([invalid?.length, invalidCount]).toEqual([100, 130]);
    expect(keys).toEqual(numbered(130).map(({ id }) => ({ id })));
  }, 50),
);

it.each([
  ['refuses', z.date()],
  ['coerces', z.coerce.date()],
])('onInvalid can repair a text that the schema %s', (_name, date) =>
  inMemory(async (client) => {
    await client.things({}, [{ id: 1, x: TEXT }]);
    const things = await client.things({ schema: zod(date) });
    await things.check({ onInvalid: ({ key }) => things.update(key, { x: DATE }) });
    expect(await things.check()).toMatchObject({ invalid: [], invalidCount: 0 });
    expect(client.warnings).toEqual([]);
  })(),
);

it(
  'check finds a missing derived field, and does not run derive',
  inMemory(async (client) => {
    await client.things({}, [{ id: 1 }, { id: 2, x: DATE }]);
    const derive = jest.fn(() => ({ x: new Date() }));
    const things = await client.things({ schema: zod(z.date()), derive });
    expect(await things.check()).toMatchObject({ invalid: [{ key: { id: 1 } }] });
    expect(derive).not.toHaveBeenCalled();
  }),
);

it(
  'the key of a record whose key has the wrong type deletes that record',
  inMemory(async (client) => {
    await client.things({}, [{ id: TEXT }, { id: DATE }]);
    const things = await client.things({ schema: z.object({ id: z.coerce.date() }) });
    await things.check({ onInvalid: ({ key }) => things.delete(key) });
    expect(await things.check()).toMatchObject({ records: 1, invalidCount: 0 });
  }),
);

it(
  'an abort, or an error of onInvalid, ends the check',
  inMemory(async (client) => {
    await client.things({}, numbered(3));
    const things = await client.things({ schema: zod(z.date()) });
    await expect(things.check({ onInvalid: () => Promise.reject(new Error('mine')) })).rejects.toThrow('mine');
    const stop = new AbortController();
    const onInvalid = jest.fn(() => stop.abort(new Error('enough')));
    await expect(things.check({ onInvalid, signal: stop.signal })).rejects.toThrow('enough');
    expect(onInvalid).toHaveBeenCalledTimes(1);
  }),
);

it(
  'a handle without a schema does not claim that all records are valid',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(1));
    expect(await things.check()).toEqual({ records: 1, entries: 0, problems: [] });
    await expect(things.check({ onInvalid: () => undefined })).rejects.toThrow('needs a handle with a schema');
  }),
);

it(
  'a check reports its progress with the total',
  inMemory(async (client) => {
    const things = await client.things({ indexes: { byN: ['n'] } }, numbered(12));
    const reports: string[] = [];
    await things.check({ onProgress: ({ visited, total }) => reports.push(`${visited}/${total}`) });
    expect(reports).toEqual(['5/12', '10/12', '12/12']);
  }, 5),
);
