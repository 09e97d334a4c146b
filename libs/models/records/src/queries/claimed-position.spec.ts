import { recordOf } from '../layout';
import type { Fields } from '../record-json';
import { alsoSelecting } from '../plans/query';
import { ArrayCollection } from '../testing/array-collection';
import { cursorAt } from './cursor';
import { readPage } from './page';

const PAGE = { limit: 2, reverse: false, bytesMax: Infinity };
const INDEXES = {
  byPay: ['team', 'pay'],
  byBadge: { fields: ['badge'], unique: true },
  byText: { fields: [], words: ['text'] },
};
const staff = (changes: Fields = {}): Fields[] =>
  [1, 2, 3, 4].map((id) => ({
    id,
    name: `n${id}`,
    team: 'red',
    pay: id * 100,
    badge: id * 100,
    text: 'tea',
    ...(id === 2 && changes),
  }));

function withoutSecret(records: Fields[]): ArrayCollection {
  const things = new ArrayCollection(INDEXES, records);
  Object.assign(things.definition, { cursorSecret: undefined });
  return things;
}

/** Returns the unencrypted cursor after the second of some records, which anyone can compute. */
async function plainCursor(records: Fields[], where: Fields, options: object): Promise<string | undefined> {
  const things = withoutSecret(records);
  return (await readPage(things, things.plan(where, options), PAGE)).cursor;
}

/** Returns the names on the page after a cursor, or the message of its refusal. */
function answer(records: Fields[], where: Fields, options: object, after: string | undefined): Promise<string> {
  const things = new ArrayCollection(INDEXES, records);
  return readPage(things, things.plan(where, options), { ...PAGE, after }).then(
    ({ rows }) => rows.map((row) => recordOf(row)['name']).join(),
    (error: Error) => error.message,
  );
}

const REFUSED = expect.stringContaining('no record stands at its position') as string;

describe.each<[string, Fields, object, string]>([
  ['a sort', {}, { sort: { pay: 'asc' } }, 'pay'],
  ['an index', { team: 'red' }, { index: 'byPay' }, 'pay'],
  ['a unique index', {}, { index: 'byBadge' }, 'badge'],
  ['the key', {}, { index: 'key' }, 'id'],
])('an unencrypted cursor in the order of %s', (_, where, order, field) => {
  const hiding = { ...order, select: ['name'] };
  const actual = staff()[1]![field] as number;

  it('goes on from its record, also if other fields have changed', async () => {
    const after = await plainCursor(staff(), where, hiding);
    expect(await answer(staff({ text: 'other' }), where, hiding, after)).toBe('n3,n4');
  });

  it('does not tell whether a field that is not selected lies above or below a guess', async () => {
    for (const guess of [actual - 0.5, actual + 0.5])
      expect(await answer(staff(), where, hiding, await plainCursor(staff({ [field]: guess }), where, hiding))).toEqual(
        REFUSED,
      );
  });

  it('outlives its record if the query returns all fields of the position', async () => {
    const after = await plainCursor(staff(), where, order);
    for (const options of [order, { ...order, select: ['name', 'id', 'team', field] }])
      expect(await answer(staff().toSpliced(1, 1), where, options, after)).toBe('n3,n4');
  });
});

describe('an unencrypted cursor', () => {
  it.each<[string, Fields, object, string]>([
    ['a descending sort', {}, { sort: { pay: 'desc' } }, 'n2,n1'],
    ['a search', { text: { $hasWords: 'tea' } }, {}, 'n3,n4'],
    ['a union', { $anyOf: [{ badge: 100 }, { team: 'red' }] }, {}, 'n3,n4'],
  ])('of %s finds its record', async (_, where, order, rest) => {
    const options = { ...order, select: ['name'] };
    expect(await answer(staff(), where, options, await plainCursor(staff(), where, options))).toBe(rest);
  });

  it('confirms no guess about a record outside the query', async () => {
    const query = [{ team: 'red' }, { sort: { pay: 'asc' }, select: ['name'] }] as const;
    expect(await answer(staff({ team: 'blue' }), ...query, await plainCursor(staff(), ...query))).toEqual(REFUSED);
  });

  it('counts a field that only a relation needs as not selected', async () => {
    const options = { sort: { pay: 'asc' }, select: ['id'] };
    const things = new ArrayCollection(INDEXES, staff());
    const plan = things.plan({}, options);
    const after = await plainCursor(staff({ pay: 250 }), {}, options);
    const page = readPage(things, { ...plan, query: alsoSelecting(plan.query, ['pay']) }, { ...PAGE, after });
    await expect(page).rejects.toThrow('no record stands');
  });

  it.each(['\0', 'r', 'i\0\0\0\x01', '\xff\xfe', 'r'.repeat(20_000)])(
    'is refused with arbitrary bytes (%#)',
    async (position) => {
      for (const order of [{ sort: { pay: 'asc' } }, { index: 'byPay' }]) {
        const options = { ...order, select: ['name'] };
        const things = withoutSecret([]);
        const after = cursorAt(things.layout, things.plan({}, options), PAGE, position);
        expect(await answer(staff(), {}, options, after)).toEqual(REFUSED);
      }
    },
  );
});
