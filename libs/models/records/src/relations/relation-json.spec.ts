import { Layout } from '../layout';
import { relationsReadBy, selectionOf } from './relation';
import { parseQuery } from './relation-json';

const on = { id: 'up' };
const author = { $one: 'users', on };

/** Reads a query as far as `find` does. The name of a collection stands for its handle. */
function selected(condition: unknown, include?: unknown) {
  const textOf = (json: unknown): string => (typeof json === 'string' ? json : JSON.stringify(json));
  const written = parseQuery(textOf(condition), include === undefined ? undefined : textOf(include));
  const { condition: where, ...options } = written.bind((name) => name);
  return { collections: written.collections, selection: selectionOf<string>(new Layout('posts'), where, options) };
}

it('a query lists each collection once, wherever its relation stands', () => {
  const has = ($many: string, where = {}) => ({ $has: { $many, on, where } });
  const { collections } = selected(
    { $anyOf: [{ $not: has('a', has('b')) }, { n: 1, ...has('a') }] },
    { x: { $many: 'c', on, where: has('d'), include: { y: { $sumOf: 'e', on, field: 'n', where: has('f') } } } },
  );
  expect(collections.toSorted()).toEqual([...'abcdef']);
});

it('a relation gets the handle of its collection, and its options', () => {
  const sort = { $relevance: { text: 2 }, at: ['desc', { nulls: 'first' }] };
  const { selection } = selected(
    { $has: { ...author, lead: 'related' } },
    {
      best: { $many: 'notes', on: { post: 'id' }, where: { text: { $hasWords: 'tea' } }, sort, limit: 2 },
      last: { $maxOf: 'visits', on: { post: 'id' }, field: 'at' },
    },
  );
  const order = [{ relevance: { weights: [['text', 2]] } }, { field: 'at', isDescending: true, nullsHigh: true }];
  expect(relationsReadBy(selection)).toMatchObject([
    { name: 'best', target: 'notes', fields: ['post'], parentFields: ['id'], limit: 2, query: { sort: order } },
    { name: 'last', target: 'visits', kind: 'maxOf', paths: ['at'] },
    { target: 'users' },
  ]);
  expect(selection.query.related).toMatchObject([{ lead: 'related' }]);
});

it.each<[unknown, string]>([
  [null, 'write a JSON object'],
  [[author], 'write a JSON object'],
  [{ on }, 'exactly one of'],
  [{ ...author, $many: 'secrets' }, 'exactly one of'],
  [{ $one: 'users' }, 'needs "on"'],
  [{ $one: 'users', on: {} }, '1 to 8 fields'],
  [{ $one: 'users', on: { id: { $gt: 1 } } }, '1 to 8 fields'],
  [{ $sumOf: 'users', on }, 'needs "field"'],
  [{ ...author, field: 'n' }, 'no option "field"'],
  [{ ...author, lead: 'parent' }, 'no option "lead"'],
  [{ ...author, where: null }, 'write a JSON object'],
  [{ ...author, include: [] }, 'write a JSON object'],
  [{ ...author, sort: 'at' }, 'sort takes an object'],
  [{ $many: 'users', on, limit: null }, 'the limit of many'],
  [JSON.parse('{"$one":"users","on":{"id":"up"},"__proto__":{"scan":true}}'), 'no option "__proto__"'],
  ...['', 'other/users', 'other:users', '@other', '../users', 'users\0', 7, ['users'], null].map(
    ($one): [unknown, string] => [{ $one, on }, 'the name of a collection'],
  ),
])('the relation %j is refused', (relation, problem) => {
  expect(() => selected({}, { x: relation })).toThrow(problem);
});

it.each<[unknown, string]>([
  [{ $has: { $countOf: 'users', on } }, '$has needs $one or $many'],
  [{ $has: { ...author, lead: 'both' } }, '"lead" of $has'],
  [{ $has: 'users' }, 'write a JSON object'],
  [{ up: { $has: author } }, 'has'],
  [{ lines: { $some: { $has: author } } }, 'has'],
])('the condition %j is refused', (condition, problem) => {
  expect(() => selected(condition)).toThrow(problem);
});

it('no result of a relation may replace the prototype of a record', () => {
  expect(() => selected({}, `{"__proto__":${JSON.stringify(author)}}`)).toThrow('include names "__proto__"');
});

it('too many relations are refused before their collections are listed', () => {
  const include = (count: number): string =>
    JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, at) => [`r${at}`, { $one: `c${at}`, on }])));
  expect(parseQuery('{}', include(16)).collections).toHaveLength(16);
  expect(() => parseQuery(JSON.stringify({ $has: author }), include(16))).toThrow('over 16 relations');
  expect(() => parseQuery('{}', include(20_000))).toThrow('include has over');
});

it.each([6, 20, 10_000])('relations of %d levels are refused, and overflow no stack', (levels) => {
  const nested = (head: string): string => `${head.repeat(levels)}{}${'}}'.repeat(levels)}`;
  const refused = expect.objectContaining({ kind: 'invalid-argument' }) as Error;
  expect(() => selected(nested('{"$has":{"$one":"a","on":{"a":"a"},"where":'))).toThrow(refused);
  expect(() => selected({}, nested('{"x":{"$one":"a","on":{"a":"a"},"include":'))).toThrow(refused);
});
