// Compares random searches of an index with a sorted array. The model shares no code with the encoding of keys.
import { isDate, isUint8Array } from 'node:util/types';
import { indexSearchOf } from '@synod/records';
import type { AnyRecord, RecordQuery } from '@synod/sdk';
import { type Draws, World } from '@synod/simulation';
import { onCluster } from '@synod/simulator';

/** Values of each type, in the order of the types. */
const VALUES: readonly (readonly unknown[])[] = [
  [null],
  [false, true],
  [-1e300, -10, -2, -0.5, 0, 5e-324, 2, 10, 2 ** 53],
  [-(2n ** 70n), -256n, -255n, 0n, 255n, 256n, 2n ** 70n],
  [new Date(-1), new Date(0), new Date(2e12)],
  ['', '\0', '\0\0', '\x01', 'A', 'a', 'a\0', 'a\0b', 'ab', '{b}', 'ÿ', '\uffff', '😀'],
  [[], [0], [0, 255], [1], [255], [255, 255]].map((bytes) => new Uint8Array(bytes)),
];
const ORDERED = VALUES.flat();
const KEY = ['tenant', 'id'];
const INDEXES = { byValue: ['value'], byTags: ['tenant', 'tags', 'value'], byLast: ['value', 'tags'] };

const rankOf = (value: unknown): number => ORDERED.indexOf(value ?? null);
const typeOf = (value: unknown): readonly unknown[] => VALUES.find((type) => type.includes(value ?? null)) ?? [];
const compare = (a: unknown[], b: unknown[]): number =>
  a.map((value, at) => rankOf(value) - rankOf(b[at])).find(Boolean) ?? 0;

function satisfies(value: unknown, condition: unknown): boolean {
  if (typeof condition !== 'object' || condition === null || isDate(condition) || isUint8Array(condition))
    return rankOf(value) === rankOf(condition);
  return Object.entries(condition).every(([name, bound]) => {
    if (typeOf(value) !== typeOf(bound)) return false;
    const order = rankOf(value) - rankOf(bound);
    return (
      { gt: order > 0, gte: order >= 0, lt: order < 0, lte: order <= 0 }[name] ??
      (value as string).startsWith(bound as string)
    );
  });
}

function expected(records: readonly AnyRecord[], fields: readonly string[], where: AnyRecord): AnyRecord[] {
  const entries = records.flatMap((record) => {
    const tags = record['tags'] as unknown[];
    return (tags.length === 0 ? [null] : tags).map((tag) => ({ record, flat: { ...record, tags: tag } as AnyRecord }));
  });
  const tupleOf = (flat: AnyRecord): unknown[] => [...fields, ...KEY].map((field) => flat[field]);
  const found = entries.filter(({ flat }) => Object.keys(where).every((field) => satisfies(flat[field], where[field])));
  return [...new Set(found.sort((a, b) => compare(tupleOf(a.flat), tupleOf(b.flat))).map(({ record }) => record))];
}

function drawRecord(draws: Draws): AnyRecord {
  const tags = Array.from({ length: draws.below(4) }, () => draws.pick(ORDERED));
  return {
    tenant: draws.pick(['a', 'a\0', 2]),
    id: draws.pick(ORDERED.slice(1)),
    tags,
    ...(draws.chance(9, 10) && { value: draws.pick(ORDERED) }),
  };
}

function drawWhere(draws: Draws, fields: readonly string[], like: AnyRecord): AnyRecord {
  const count = draws.below(fields.length + 1);
  const valueOf = (field: string): unknown => [like[field]].flat()[0] ?? null;
  const where = Object.fromEntries(fields.slice(0, count).map((field) => [field, valueOf(field)]));
  const next = fields[count];
  if (next === undefined || valueOf(next) === null || draws.chance(1, 4)) return where;
  const names =
    typeof valueOf(next) === 'string' && draws.chance(1, 4)
      ? ['startsWith']
      : [draws.pick(['gt', 'gte', '']), draws.pick(['lt', 'lte', ''])];
  return {
    ...where,
    [next]: Object.fromEntries(names.filter(Boolean).map((name) => [name, draws.pick(typeOf(valueOf(next)))])),
  };
}

async function expectAnswers(draws: Draws, query: RecordQuery<AnyRecord>, records: AnyRecord[]): Promise<void> {
  const [reverse, limit] = [draws.chance(1, 2), 1 + draws.below(4) + (records.length >> 2)];
  const left = reverse ? records.toReversed() : [...records];
  expect(await query.count()).toBe(records.length);
  expect(await query.toArray({ reverse })).toEqual(left);
  let after: string | undefined;
  do {
    const page = await query.page({ limit, reverse, after });
    expect(page.records).toEqual(left.splice(0, limit));
    after = page.cursor;
    expect(after === undefined).toBe(left.length === 0);
  } while (after !== undefined);
}

it.each([1, 2, 3])(
  'random queries equal those of a sorted array, also over the writes of a transaction (seed %i)',
  (seed) =>
    onCluster(async ({ other: synod }) => {
      const draws = new World({ seed }).draws('plan', 'queries');
      const things = await synod.collection('things', { key: KEY, indexes: INDEXES });
      const info = await things.describe();
      const model = new Map<string, AnyRecord>();
      let foundCount = 0;
      const round = async (
        scope: Pick<typeof things, 'put' | 'delete'> & {
          find: (condition: never, options: never) => RecordQuery<AnyRecord>;
        },
      ): Promise<void> => {
        for (let write = 0; write < 2; write++) {
          const record = drawRecord(draws);
          const name = KEY.map((field) => rankOf(record[field])).join();
          const key = Object.fromEntries(KEY.map((field) => [field, record[field]]));
          if (model.size > 5 && draws.chance(1, 4)) expect(await scope.delete(key)).toBe(model.delete(name));
          else await scope.put(model.set(name, record).get(name) as AnyRecord);
        }
        const records = [...model.values()];
        const [index, fields] = draws.pick(Object.entries({ ...INDEXES, key: KEY }));
        const where = drawWhere(draws, fields, draws.pick(records));
        const found = expected(records, fields, where);
        foundCount += found.length;
        const { condition, options } = indexSearchOf(info, index, where);
        await expectAnswers(draws, scope.find(condition as never, options as never), found);
      };
      for (let count = 0; count < 100; count++)
        await (count % 3 === 0 ? synod.transaction((tx) => round(things.in(tx))) : round(things));
      expect(foundCount).toBeGreaterThan(300);
      expect(await things.check()).toMatchObject({ records: model.size, problems: [] });
    })(),
);
