// A program that compiles with the types of release 0.3.0, and so must compile with every later release. It never runs.
import {
  type AnyRecord,
  type Collection,
  type CollectionDeclaration,
  type FieldPath,
  type IndexDeclarations,
  type IndexFields,
  type Query,
  type RecordKey,
  type RecordPage,
  type RecordQuery,
  type RecordReads,
  recordType,
  type Synod,
  type Where,
} from 'synod';

interface User {
  id: number;
  city: string;
  address?: { zip: string };
  tags: string[];
}

const USERS = {
  schema: recordType<User>(),
  key: ['id'],
  indexes: { byCity: ['city'], byZip: { fields: ['address.zip'], unique: true } },
} as const;
type Users = Collection<User, typeof USERS.key, typeof USERS.indexes>;

export function open<T, const K extends readonly (keyof T & string)[], const I extends IndexDeclarations<FieldPath<T>>>(
  synod: Synod,
  declaration: CollectionDeclaration<T, K, I>,
): Promise<Collection<T, K, I>> {
  return synod.collection('any', declaration);
}

export async function openPlain<T, K extends readonly (keyof T & string)[]>(
  synod: Synod,
  key: K,
): Promise<Collection<T, K, Record<never, never>>> {
  const collection = await synod.collection('any', { schema: recordType<T>(), key });
  return collection;
}

export function read<T, K extends readonly string[], I, Name extends keyof I & string>(
  from: RecordReads<T, K, I>,
  key: RecordKey<T, K>,
  name: Name,
  where: Where<T, IndexFields<K, I, Name>>,
): Promise<T | undefined>[] {
  return [from.get(key), from.find(name, where).first()];
}

function pageOf<T>(query: RecordQuery<T>): Promise<RecordPage<T>> {
  return query.page();
}

export async function use(synod: Synod): Promise<void> {
  const users: Users = await open(synod, USERS);
  const query = users.find('byCity', { city: { startsWith: 'O' } });
  query satisfies Query<User>;
  query satisfies RecordQuery<{ id: number }>;
  query satisfies RecordQuery<unknown>;
  query satisfies RecordQuery<object>;
  query satisfies Query<{ id: number }, User>;
  query satisfies ReturnType<Users['find']>;
  users satisfies Collection<User, readonly ['id'], Record<never, never>>;
  'byCity' satisfies Parameters<Users['find']>[0];
  ({ city: 'Oslo' }) satisfies Parameters<typeof users.find<'byCity'>>[1];
  ({ records: (await pageOf(query)).records, cursor: undefined }) satisfies RecordPage<User>;

  const stored = await synod.collection('users');
  const { key, indexes } = await stored.describe();
  const copy = await synod.collection('copy', {
    key,
    indexes: Object.fromEntries(indexes.map(({ name, state: _state, ...index }) => [name, index])),
  });
  copy satisfies Collection;
  (await synod.collection('plain', { key: ['id'] })) satisfies Collection;
  (await synod.collection('plain', { key })) satisfies Collection;
  const points = await synod.collection('points', { schema: recordType<{ x: number }>(), key: ['x'] });
  points.find('key') satisfies RecordQuery<AnyRecord>;
  for await (const record of stored.find('byCity', { city: { gte: 'A' } })) await copy.get({ id: record['id'] });
  for await (const { changes } of (await synod.collection<User>('users', { key: ['id'] })).watch())
    changes.map((change) => change.key.id) satisfies number[];
}
