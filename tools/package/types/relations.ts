// Relations that the compiler must accept or refuse. The file never runs: it is checked against the sources, and against the package.
import { type Collection, countOf, gte, many, one, type Query, type Snapshot, type Transaction } from 'synod';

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
