// Queries that the compiler must accept or refuse. The file never runs: it is checked against the sources, and against the package.
import {
  allOf,
  anyOf,
  asc,
  between,
  type Collection,
  contains,
  dayOf,
  desc,
  equals,
  type FindOptions,
  gt,
  gte,
  hasWords,
  hourOf,
  lt,
  not,
  oneOf,
  type RecordCondition,
  recordType,
  some,
  startsWith,
  type Synod,
  type Transaction,
} from 'synod';

interface Issue {
  id: number;
  title: string;
  status: 'new' | 'open' | 'closed';
  priority: 1 | 2 | 3;
  owner: string | null;
  hours?: number;
  cents: bigint;
  done: boolean;
  createdAt: Date;
  labels: string[];
  author?: { name: string };
  comments: { by: string; likes: number }[];
  votes: Record<string, { weight: number } | undefined>;
  extra: unknown;
}
type Payment = { id: number; kind: 'card'; digits: string } | { id: number; kind: 'cash'; change: number };
interface Tree {
  id: number;
  parent?: Tree;
  children: Tree[];
}

declare const synod: Synod;
declare const issues: Collection<Issue, ['id'], { byOwner: ['owner'] }>;
/** Returns true for two types that are assignable to each other, unless the first is `any`. */
declare function typeOf<A>(value: A): { is<B>(): 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false };

export async function everyday(monday: Date, blank: Issue, owner: string, after?: string): Promise<void> {
  const open = issues.find(
    { title: 'web', status: oneOf(['new', 'open']), owner: not(null), createdAt: gte(monday) },
    { sort: { createdAt: 'desc' } },
  );
  await open.page({ before: (await open.page({ limit: 20, after })).previous });
  await open.explain();
  const key = { id: 1 };
  await issues.upsert(key, (issue) => ({ ...(issue ?? blank), done: true }));
  await issues.delete(key, { if: { owner } });
  await issues.increment(key, { hours: -1 }, { if: { hours: gte(1) } });
  await issues.insertMany([blank]);
}

export function values(tx: Transaction): void {
  issues.find({});
  issues.find({ status: 'open', owner: null, hours: null, labels: 'bug', done: true, cents: 1n });
  issues.find({ author: not(null), 'author.name': 'Ada', 'comments.likes': gt(1), comments: null });
  issues.find({ 'votes.ada.weight': 1, 'extra.any.thing': gt(1) });
  // @ts-expect-error a misspelt field
  issues.find({ status: 'open', titel: 'a' });
  // @ts-expect-error the same in a transaction
  issues.in(tx).find({ status: 'open', titel: 'a' });
  // @ts-expect-error no such status
  issues.find({ status: 'opne' });
  // @ts-expect-error never null
  issues.find({ title: null });
  // @ts-expect-error a plain object
  issues.find({ hours: { gte: 1 } });
  // @ts-expect-error a nested object
  issues.find({ author: { name: 'Ada' } });
  // @ts-expect-error an array
  issues.find({ labels: ['bug'] });
  // @ts-expect-error a text for a number
  issues.find({ 'comments.likes': 'a' });
  // @ts-expect-error the name of an index is no condition
  issues.find('byOwner');
}

export async function operators(statuses: Issue['status'][]): Promise<void> {
  issues.find({ status: not(oneOf(['new', 'open'])), owner: anyOf(null, equals('a', { ignoreCase: true })) });
  issues.find({ status: allOf(startsWith('o'), oneOf(statuses)), priority: between(0, 2.5), id: oneOf([]) });
  issues.find(not(anyOf({ done: true }, allOf({ title: contains('a') }, { createdAt: not(new Date()) }))));
  const kept = anyOf({ status: 'new' }, { createdAt: lt(new Date()) });
  await issues.findOne(kept);
  // @ts-expect-error no such status
  issues.find({ status: not(oneOf(['new', 'opne'])) });
  // @ts-expect-error a number for a date
  issues.find({ createdAt: gte(1) });
  // @ts-expect-error a number for a bigint
  issues.find({ cents: not(gt(1)) });
  // @ts-expect-error no text
  issues.find({ hours: contains('1') });
  // @ts-expect-error null is no bound
  issues.find({ hours: gt(null) });
  // @ts-expect-error undefined is no value
  issues.find({ owner: not(undefined) });
  // @ts-expect-error a misspelt field beside a right one
  issues.find(anyOf({ done: true }, { status: 'new', titel: 'a' }));
  // @ts-expect-error the same, nested
  await issues.findOne(not(allOf(kept, not({ id: 1, titel: 'a' }))));
  // @ts-expect-error no such status
  issues.find(anyOf({ done: true }, { status: 'opne' }));
  // @ts-expect-error no field
  issues.find(gt(1));
  // @ts-expect-error an array in place of arguments
  issues.find(anyOf([{ done: true }]));
}

export function optionalFilters(parts: RecordCondition<Issue>[], owner?: string, hours?: number): void {
  issues.find({ done: false, ...(owner && { owner }), ...(hours !== undefined && { hours: gte(hours) }) });
  issues.find({ ...(owner ? { owner, status: 'open' } : {}) });
  issues.find(owner ? { owner } : hours ? not({ hours }) : { done: true });
  issues.find(owner ? { owner } : { done: true });
  issues.find(JSON.parse('{}') as RecordCondition<Issue>);
  issues.find(allOf(...parts, owner ? { owner } : {}, ...[1, 2].map((id) => ({ id }))));
  // @ts-expect-error a text for a number
  issues.find({ done: false, ...(owner && { hours: owner }) });
  // @ts-expect-error a misspelt field
  issues.find({ done: false, ...(owner && { ownr: owner }) });
  // @ts-expect-error the same in an operator
  issues.find(allOf({ done: false, ...(owner && { ownr: owner }) }));
}

export async function results(options: FindOptions<Issue, object>): Promise<void> {
  typeOf(await issues.find({}, options).toArray()).is<Issue[]>() satisfies true;
  const titles = issues.find({}, { select: ['id', 'title'], sort: { 'author.name': 'desc' }, index: 'byOwner' });
  typeOf(await titles.toArray()).is<{ id: number; title: string }[]>() satisfies true;
  await titles.updateMany((issue) => ({ ...issue, done: !issue.done }));
  for (const totals of await titles.aggregate({ by: ['owner'], sum: ['hours', 'cents'], max: ['createdAt'] })) {
    typeOf(totals.group).is<{ owner: string | null }>() satisfies true;
    typeOf(totals.sum).is<{ hours: number; cents: bigint | number }>() satisfies true;
    typeOf(totals.max).is<{ createdAt: Date | null }>() satisfies true;
    // @ts-expect-error not asked for
    void totals.min;
  }
  // @ts-expect-error a misspelt field
  issues.find({}, { sort: { id: 'asc', titel: 'asc' } });
  // @ts-expect-error no direction
  issues.find({}, { sort: { id: -1 } });
  // @ts-expect-error objects have no order
  issues.find({}, { sort: { author: 'asc' } });
  // @ts-expect-error a misspelt field
  issues.find({}, { select: ['id', 'titel'] });
  // @ts-expect-error no such index
  issues.find({}, { index: 'byTitle' });
  // @ts-expect-error no number
  await titles.aggregate({ sum: ['title'] });
  // @ts-expect-error a misspelt field
  await titles.aggregate({ by: ['ownr'] });
  for (const totals of await titles.aggregate({
    each: 'comments',
    by: [dayOf('createdAt', 'Asia/Shanghai'), 'status'],
    avg: ['comments.likes'],
    sort: { 'avg.comments.likes': 'desc', 'group.createdAt': 'asc', count: 'asc' },
    limit: 3,
  })) {
    typeOf(totals.group).is<{ createdAt: string; status: Issue['status'] }>() satisfies true;
    typeOf(totals.avg).is<{ 'comments.likes': number | null }>() satisfies true;
  }
  for (const { group } of await titles.aggregate({ by: [dayOf('createdAt')] }))
    typeOf(group).is<{ createdAt: string }>() satisfies true;
  for (const totals of await titles.aggregate({
    by: [hourOf('createdAt')],
    distinct: ['status'],
    sort: { 'distinct.status': 'desc' },
  }))
    typeOf(totals.distinct).is<{ status: number }>() satisfies true;
  // @ts-expect-error a misspelt field
  await titles.aggregate({ distinct: ['ownr'] });
  // @ts-expect-error not counted
  await titles.aggregate({ distinct: ['status'], sort: { 'distinct.title': 'asc' } });
  // @ts-expect-error no date
  await titles.aggregate({ by: [dayOf('title')] });
  // @ts-expect-error no array
  await titles.aggregate({ each: 'title' });
  // @ts-expect-error no number
  await titles.aggregate({ avg: ['title'] });
  // @ts-expect-error not asked for
  await titles.aggregate({ sum: ['hours'], sort: { 'avg.hours': 'desc' } });
}

export async function unions(trees: Collection<Tree, ['id']>): Promise<void> {
  const payments = await synod.collection('payments', {
    schema: recordType<Payment>(),
    key: ['id'],
    indexes: { byDigits: { fields: ['digits'], where: { kind: 'card' }, ignoreCase: ['digits'] } },
  });
  const query = payments.find(anyOf({ digits: null }, { change: gt(0) }), {
    sort: { change: 'asc' },
    select: ['kind', 'digits'],
  });
  typeOf(await query.toArray()).is<({ kind: 'card'; digits: string } | { kind: 'cash' })[]>() satisfies true;
  await query.aggregate({ by: ['kind'], sum: ['change'] });
  trees.find({ 'parent.children.id': 1 });
  // @ts-expect-error a number for a text
  payments.find({ digits: 1 });
  // @ts-expect-error in no member
  payments.find({ kind: 'card', iban: 'a' });
}

export async function declarations(): Promise<void> {
  const base = { schema: recordType<Issue>(), key: ['id'] } as const;
  await synod.collection('a', {
    ...base,
    indexes: {
      a: { fields: ['id'], where: not({ status: oneOf(['new']) }) },
      b: ['id'],
      c: { fields: ['id'], where: { owner: null } },
      d: { fields: ['id'], where: '{}' },
      e: { fields: ['id'], where: { done: true } },
    },
  });
  // @ts-expect-error no such status
  await synod.collection('a', { ...base, indexes: { a: { fields: ['id'], where: { status: 'opne' } } } });
  // @ts-expect-error a misspelt field
  await synod.collection('a', { ...base, indexes: { a: { fields: ['id'], where: { id: 1, ownr: null } } } });
  // @ts-expect-error the elements have no such field
  await synod.collection('a', { ...base, indexes: { a: ['comments.bye'] } });
}

export async function typeArgument(): Promise<void> {
  const typed = await synod.collection<Issue>('issues', {
    key: ['id'],
    indexes: { byOwner: { fields: ['owner'], where: { done: false } } },
  });
  await typed.get({ id: 1 });
  await typed.update({ id: 1 }, { done: true });
  await typed.increment({ id: 1 }, { hours: 1 });
  await typed.delete({ id: 1 });
  await typed.getMany([{ id: 1 }]);
  // @ts-expect-error a text for a number
  await typed.get({ id: 'a' });
  // @ts-expect-error a collection that knows its key still needs it
  await issues.get({ title: 'a' });
  typed.find({ status: 'open' }, { index: 'byOwner' });
  // @ts-expect-error no such status
  typed.find({ status: 'opne' });
  // @ts-expect-error a misspelt field
  await synod.collection<Issue>('issues', { key: ['id'], indexes: { byOwner: ['ownr'] } });
}

export async function untyped(): Promise<void> {
  const plain = await synod.collection('plain', { key: ['id'], indexes: { a: { fields: ['a'], where: { b: null } } } });
  await plain.insert({ id: 1, c: 2 });
  const query = plain.find(anyOf({ a: not(oneOf([1, 'a'])) }, { 'b.c': gt(1) }), { sort: { d: 'asc' }, select: ['e'] });
  typeOf(await query.toArray()).is<{ e: unknown }[]>() satisfies true;
  plain.find(Object.fromEntries([['a', gt(1)]]));
  await query.aggregate({ by: ['a'], sum: ['b'] });
  await query.aggregate({ each: 'c', by: [dayOf('a'), 'd'], avg: ['b'], sort: { 'avg.b': 'asc' } });
  // @ts-expect-error a plain object
  plain.find({ a: { $gt: 1 } });
}

export function generic<T>(from: Collection<T>, a: RecordCondition<T>, b: RecordCondition<T>): Promise<T[]>[] {
  return [from.find({}).toArray(), from.find(a).toArray(), from.find(allOf(a, not(b))).toArray()];
}

export async function wordsElementsAndOrders(loose: Collection): Promise<void> {
  const base = { schema: recordType<Issue>(), key: ['id'] } as const;
  const typed = await synod.collection('a', {
    ...base,
    indexes: {
      a: ['comments.by', desc('createdAt')],
      b: { words: ['title'] },
      e: { fields: ['owner'], stores: ['hours', 'comments.by'] },
      c: { fields: ['owner'], words: ['labels'] },
      d: { fields: [asc('owner', { nulls: 'last' })], unique: true },
    },
  });
  typed.find({ title: hasWords('a', { prefix: true }) }, { index: 'b', sort: { owner: desc({ ignoreCase: true }) } });
  issues.find(allOf({ done: true }, hasWords('a', { fields: ['title', 'comments.by'] })));
  issues.find({ comments: some({ by: 'ada', likes: gt(1) }) });
  issues.find({ comments: not(some(anyOf({ by: hasWords('ada') }, { likes: 0 }))) });
  loose.find({ a: some({ b: some({ c: 1 }) }), d: hasWords('a') }, { sort: { e: asc() } });
  loose.find(hasWords('a', { fields: ['b', 'c'] }));
  // @ts-expect-error a number has no words
  issues.find({ hours: hasWords('a') });
  // @ts-expect-error a misspelt field
  issues.find(hasWords('a', { fields: ['title', 'titel'] }));
  // @ts-expect-error a search needs a field
  issues.find(hasWords('a'));
  // @ts-expect-error a misspelt field of the element
  issues.find({ comments: some({ by: 'ada', like: 1 }) });
  // @ts-expect-error a wrong type in the element
  issues.find({ comments: some({ by: 1 }) });
  // @ts-expect-error the elements are no objects
  issues.find({ labels: some({ by: 'ada' }) });
  // @ts-expect-error the sort names the field itself
  issues.find({}, { sort: { owner: desc('owner') } });
  // @ts-expect-error a misspelt field
  await synod.collection('a', { ...base, indexes: { a: [desc('ownr')] } });
  // @ts-expect-error an index needs the field
  await synod.collection('a', { ...base, indexes: { a: [desc()] } });
  // @ts-expect-error a misspelt field
  await synod.collection('a', { ...base, indexes: { a: { words: ['titel'] } } });
  // @ts-expect-error a misspelt field
  await synod.collection('a', { ...base, indexes: { a: { fields: ['owner'], stores: ['titel'] } } });
  // @ts-expect-error a word index stores no fields
  await synod.collection('a', { ...base, indexes: { a: { words: ['title'], stores: ['hours'] } } });
}
