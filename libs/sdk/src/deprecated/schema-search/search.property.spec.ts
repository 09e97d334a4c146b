// The model keeps what a collection never stores: the input of each record. An update is right if it stores what the schema makes of that
// input with the same change, and keeps the fields of a newer release.
import { createHash } from 'node:crypto';
import { type } from 'arktype';
import fc from 'fast-check';
import * as v from 'valibot';
import { z } from 'zod';
import type { AnyRecord, RecordSchema } from '../../api/collections';
import { MemoryCollections } from '../../testing/memory-collections';

interface Line {
  name: string;
  rank: number;
  price: number;
  admin?: boolean | undefined;
}
type Order = AnyRecord & { title: string; price: number; budget: number; count: number; lines: Line[] };

const cents = (euros: number) => Math.round(euros * 100);
const hash = (text: string) => createHash('sha1').update(text).digest('hex');
const toDate = (text: string) => new Date(text);
const sorted = <T extends Line>(lines: T[]) =>
  lines.toSorted((a, b) => a.rank - b.rank || a.name.localeCompare(b.name));
const fitsBudget = ({ price, budget }: Order) => price <= budget;
const derive = (order: Order) => ({ ...order, slug: order.title.toLowerCase(), total: order.price * order.count });

const SCHEMAS: Record<string, (isStrict: boolean) => RecordSchema> = {
  zod(isStrict) {
    const object = isStrict ? z.strictObject : z.object;
    const price = z.number().max(50).transform(cents);
    const date = z.string().transform(toDate);
    return object({
      id: z.number(),
      title: z.string().trim(),
      price,
      budget: z.number(),
      count: z.number().default(1),
      password: z.string().transform(hash),
      due: date,
      pay: z.union([object({ kind: z.literal('card'), until: date }), object({ kind: z.literal('cash') })]),
      lines: z
        .array(object({ name: z.string(), rank: z.number(), price, admin: z.boolean().optional() }))
        .transform(sorted),
    })
      .refine(fitsBudget)
      .transform(derive);
  },
  Valibot(isStrict) {
    const object = (isStrict ? v.strictObject : v.object) as typeof v.object;
    const price = v.pipe(v.number(), v.maxValue(50), v.transform(cents));
    const date = v.pipe(v.string(), v.transform(toDate));
    const line = object({ name: v.string(), rank: v.number(), price, admin: v.optional(v.boolean()) });
    return v.pipe(
      object({
        id: v.number(),
        title: v.pipe(v.string(), v.trim()),
        price,
        budget: v.number(),
        count: v.optional(v.number(), 1),
        password: v.pipe(v.string(), v.transform(hash)),
        due: date,
        pay: v.union([object({ kind: v.literal('card'), until: date }), object({ kind: v.literal('cash') })]),
        lines: v.pipe(
          v.array(line),
          v.transform((lines) => sorted(lines)),
        ),
      }),
      v.check((order) => fitsBudget(order)),
      v.transform((order) => derive(order)),
    );
  },
  ArkType(isStrict) {
    const others = isStrict ? 'reject' : 'delete';
    const price = type('number <= 50').pipe(cents);
    const date = type('string').pipe(toDate);
    return type({
      '+': others,
      id: 'number',
      title: 'string.trim',
      price,
      budget: 'number',
      count: 'number = 1',
      password: type('string').pipe(hash),
      due: date,
      pay: type({ '+': others, kind: "'card'", until: date }).or({ '+': others, kind: "'cash'" }),
      lines: type({ '+': others, name: 'string', rank: 'number', price, 'admin?': 'boolean' })
        .array()
        .pipe((lines) => sorted(lines)),
    }).pipe((order, context) => (fitsBudget(order) ? derive(order) : context.error('within the budget')));
  },
};

// Half a euro is 50 cents, which is a valid input too. No other input equals a stored price.
const euros = fc.constantFrom(0, 0.25, 0.5, 5, 19.99, 30);
const day = fc.constantFrom('2030-01-31', '1969-07-20T20:17:00Z');
const rank = fc.nat(3);
const FIELDS = {
  title: fc.constantFrom('Tea', ' Green Tea ', ''),
  price: euros,
  budget: fc.constantFrom(100, 3_000, 1e9),
  count: fc.nat(3),
  password: fc.constantFrom('secret', 'other'),
  due: day,
  pay: fc.oneof(
    day.map((until) => ({ kind: 'card', until })),
    fc.constant({ kind: 'cash' }),
  ),
};
const name = fc.constantFrom('ada', 'bob', 'cy', 'di');
const line = fc.record({ name, rank, price: euros, admin: fc.boolean() }, { requiredKeys: ['name', 'rank', 'price'] });
const orders = fc
  .record(
    { ...FIELDS, id: fc.constant(1), lines: fc.uniqueArray(line, { selector: (each) => each.name }) },
    { requiredKeys: ['id', 'title', 'price', 'budget', 'password', 'due', 'pay', 'lines'] },
  )
  .filter(({ price, budget }) => cents(price) <= budget);
const steps = fc.record({
  call: fc.constantFrom('update', 'updateMany', 'migrate'),
  fields: fc.record(FIELDS, { requiredKeys: [] }).chain((all) => fc.subarray(Object.entries(all))),
  lines: fc.option(fc.record({ how: fc.constantFrom('rank', 'price', 'remove', 'add', 'reverse'), line }), { freq: 2 }),
});

function changedLines(lines: Line[], how: string, line: Line, step: number): Line[] {
  if (how === 'reverse') return lines.toReversed();
  if (how === 'add') return [{ ...line, name: `new ${step}` }, ...lines];
  if (how === 'remove') return lines.filter((each) => each.name !== line.name);
  return lines.map((each) => (each.name === line.name ? { ...each, [how]: line[how as 'rank'] } : each));
}

function withNewerFields(order: Order): Order {
  const lines = order.lines.map((each) => (['ada', 'cy'].includes(each.name) ? { ...each, note: each.name } : each));
  return { ...order, lines, newer: { flag: true } };
}

describe.each(Object.entries(SCHEMAS))('with %s', (_vendor, schemaOf) => {
  it.each([false, true])('an update stores the output for the changed input (strict: %s)', async (isStrict) => {
    const schema = schemaOf(isStrict);
    const outputOf = async (input: unknown) => {
      const result = await schema['~standard'].validate(JSON.parse(JSON.stringify(input)));
      return result.issues ? undefined : withNewerFields(result.value as Order);
    };
    const client = new MemoryCollections();
    const property = fc.asyncProperty(orders, fc.array(steps, { minLength: 1, maxLength: 4 }), (first, changes) =>
      client.time.until(
        (async () => {
          let input = first as unknown as Order;
          await client.things({}, [(await outputOf(input)) as Order]);
          const things = await client.things({ schema });
          for (const [step, { call, fields, lines }] of changes.entries()) {
            const patch = Object.fromEntries(fields);
            const change = (order: AnyRecord) => ({
              ...(order as Order),
              ...patch,
              ...(lines && { lines: changedLines((order as Order).lines, lines.how, lines.line, step) }),
            });
            const calls = {
              update: () => things.update({ id: 1 }, lines ? change : patch),
              updateMany: () => things.find('key').updateMany(lines ? change : patch),
              migrate: () => things.migrate(change),
            };
            const isValid = (await outputOf(change(input))) !== undefined;
            const end = await calls[call]().then(() => 'stored', String);
            expect(end).toMatch(isValid ? /^stored$/ : /fails its schema/);
            if (isValid) input = change(input);
            expect(await things.get({ id: 1 })).toEqual(await outputOf(input));
          }
        })(),
      ),
    );
    await fc.assert(property, { numRuns: 60 });
  });
});
