// Relations that the compiler must accept or refuse. The file never runs: it is checked against the sources, and against the package.
import {
  allOf,
  anyOf,
  type Collection,
  countOf,
  gte,
  has,
  hasWords,
  many,
  maxOf,
  minOf,
  not,
  one,
  type Query,
  relevance,
  type Snapshot,
  sumOf,
  type Transaction,
} from 'synod';

interface User {
  id: string;
  name: string;
}
interface Post {
  id: number;
  title: string;
  authorId: string | null;
  meta: { editors: string[] };
}
interface Comment {
  postId: number;
  id: number;
  by: string;
  likes: number;
}

declare const users: Collection<User, ['id']>;
declare const posts: Collection<Post, ['id']>;
declare const comments: Collection<Comment, ['postId', 'id']>;
/** Returns true for two types that are assignable to each other, unless the first is `any`. */
declare function typeOf<A>(value: A): { is<B>(): 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false };

export async function inferred(tx: Transaction): Promise<true[]> {
  const author = one(users, { id: 'authorId' });
  const { records } = await posts
    .find(
      {},
      {
        select: ['title'],
        include: {
          author,
          editors: many(users, { id: 'meta.editors' }),
          latest: many(
            comments,
            { postId: 'id' },
            {
              sort: { id: 'desc' },
              limit: 2,
              select: ['id', 'by'],
              include: { by: one(users, { id: 'by' }, { select: ['name'] }) },
            },
          ),
          liked: countOf(comments, { postId: 'id' }, { where: { likes: gte(1) } }),
        },
      },
    )
    .page({ skip: 40, limit: 20 });
  type Latest = { id: number; by: { name: string } | null };
  type Signed = Post & { author: User | null };
  return [
    typeOf(records).is<{ title: string; author: User | null; editors: User[]; latest: Latest[]; liked: number }[]>(),
    typeOf(await posts.findOne({ id: 1 }, { include: { author }, timeoutMs: 5 })).is<Signed | undefined>(),
    typeOf(await posts.in(tx).find({}, { include: { author } }).toArray()).is<Signed[]>(),
    typeOf(await posts.find({}, { include: {} }).toArray()).is<Post[]>(),
    typeOf((await comments.in(tx).find({ postId: 1 }).updateMany({ likes: 0 })).changed).is<number>(),
  ];
}

export function declared(): [Query<Post>, Query<Post & { author: User | null }, Post, Post>] {
  return [posts.find({}), posts.find({}, { include: { author: one(users, { id: 'authorId' }) } })];
}

export function refused(tx: Transaction, snapshot: Snapshot): unknown[] {
  return [
    // @ts-expect-error: users have no such field
    one(users, { id: 'authorId', uid: 'id' }),
    // @ts-expect-error: posts have no such field
    posts.find({}, { include: { author: one(users, { id: 'writerId' }) } }),
    // @ts-expect-error: posts have no such field
    posts.findOne({ id: 1 }, { include: { author: one(users, { id: 'writerId' }) } }),
    // @ts-expect-error: comments have no such field
    many(comments, { postId: 'id' }, { include: { author: one(users, { id: 'authorId' }) } }),
    // @ts-expect-error: no such field
    many(comments, { postId: 'id' }, { where: { stars: 1 } }),
    // @ts-expect-error: no such field
    many(comments, { postId: 'id' }, { sort: { stars: 'asc' } }),
    // @ts-expect-error: no such field
    many(comments, { postId: 'id' }, { select: ['stars'] }),
    // @ts-expect-error: one has no limit
    one(users, { id: 'authorId' }, { limit: 2 }),
    // @ts-expect-error: a relation takes the collection itself
    one(users.in(tx), { id: 'authorId' }),
    // @ts-expect-error: no relation
    posts.find({}, { include: { author: true } }),
    // @ts-expect-error: a snapshot cannot write
    posts.in(snapshot).find({ id: 1 }).deleteMany,
  ];
}

export async function acrossRelations(): Promise<true[]> {
  const byAda = has(one(users, { id: 'authorId' }, { where: { name: 'Ada' } }), { lead: 'related' });
  const liked = many(comments, { postId: 'id' }, { where: allOf({ likes: gte(1) }, has(one(users, { id: 'by' }))) });
  const include = {
    author: one(users, { id: 'authorId' }),
    likes: sumOf(comments, { postId: 'id' }, 'likes'),
    first: minOf(comments, { postId: 'id' }, 'by', { where: { likes: 0 } }),
    most: maxOf(comments, { postId: 'id' }, 'likes'),
  };
  const sorted = posts.find(allOf({ title: 'Tea' }, byAda), {
    include,
    sort: { likes: 'desc', 'author.name': 'asc', id: 'asc' },
  });
  const words = hasWords('tea', { fields: ['title'], prefix: true });
  return [
    typeOf(await sorted.first()).is<
      (Post & { author: User | null; likes: number; first: string | null; most: number | null }) | undefined
    >(),
    typeOf(await posts.find(not(has(liked))).count()).is<number>(),
    typeOf(await posts.find(anyOf(byAda, { id: 1 })).toArray()).is<Post[]>(),
    typeOf(await posts.findOne(byAda)).is<Post | undefined>(),
    typeOf(await posts.find(words, { sort: relevance({ title: 3 }) }).toArray()).is<Post[]>(),
    typeOf(await posts.find(words, { sort: { ...relevance(), id: 'desc' } }).toArray()).is<Post[]>(),
  ];
}

export function refusedAcrossRelations(): unknown[] {
  const author = one(users, { id: 'authorId' });
  return [
    // @ts-expect-error: comments have no author's id
    comments.find(has(author)),
    // @ts-expect-error: neither within a combination
    comments.find(allOf({ likes: 1 }, not(has(author)))),
    // @ts-expect-error: a count is no relation with records
    has(countOf(comments, { postId: 'id' })),
    // @ts-expect-error: a write reads no relation
    posts.update({ id: 1 }, { title: '' }, { if: has(author) }),
    // @ts-expect-error: a text has no sum
    sumOf(comments, { postId: 'id' }, 'by'),
    // @ts-expect-error: users have no such field
    posts.find({}, { include: { author }, sort: { 'author.nmae': 'asc' } }),
    // @ts-expect-error: the relation is not included
    posts.find({}, { sort: { 'author.name': 'asc' } }),
    // @ts-expect-error: posts have no such text
    posts.find({}, { sort: relevance({ titel: 2 }) }),
  ];
}
