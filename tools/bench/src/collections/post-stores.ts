import { allOf, countOf, has, hasWords, lte, one, recordType, relevance, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { type Author, BEST, type Comment, type ListedPost, PAGE, type Post, type Text } from './posts';

export type BlogCollection = 'authors' | 'posts' | 'comments' | 'texts';

export interface BlogStore {
  load(collection: BlogCollection, batch: object[]): Promise<unknown>;
  page(topic: number): Promise<ListedPost[]>;
  /** Returns the newest posts up to a time whose authors live in a country. */
  postsFrom(country: number, until: Date): Promise<Post[]>;
  /** Returns the best hits of a word. */
  best(word: string): Promise<Text[]>;
  /** Returns the texts with all the words, in any order. */
  search(words: readonly string[]): Promise<Text[]>;
  /** Does the same for a caller who knows which word is rare. Absent if that does not help the system. */
  readonly searchByRare?: (rare: string, common: string) => Promise<Text[]>;
  insert(text: Text): Promise<unknown>;
}

export async function synodBlog(synod: Synod): Promise<BlogStore> {
  const key = ['_id'] as const;
  const authors = await synod.collection('authors', { schema: recordType<Author>(), key });
  const posts = await synod.collection('posts', {
    schema: recordType<Post>(),
    key,
    indexes: { byTopic: ['topic', 'at'], byTime: ['at'] },
  });
  const comments = await synod.collection('comments', {
    schema: recordType<Comment>(),
    key,
    indexes: { byPost: ['postId'] },
  });
  const texts = await synod.collection('texts', {
    schema: recordType<Text>(),
    key,
    indexes: { byText: { words: ['body'] } },
  });
  const collections = { authors, posts, comments, texts };
  return {
    load: (name, batch) => Promise.all(batch.map((record) => collections[name].insert(record as never))),
    page: async (topic) => {
      const include = { author: one(authors, { _id: 'authorId' }), replies: countOf(comments, { postId: '_id' }) };
      return (await posts.find({ topic }, { sort: { at: 'desc' }, include }).page({ limit: PAGE })).records;
    },
    postsFrom: async (country, until) => {
      const condition = allOf({ at: lte(until) }, has(one(authors, { _id: 'authorId' }, { where: { country } })));
      return (await posts.find(condition, { sort: { at: 'desc' } }).page({ limit: PAGE })).records;
    },
    best: async (word) =>
      (await texts.find({ body: hasWords(word) }, { sort: relevance() }).page({ limit: BEST })).records,
    search: async (words) => (await texts.find({ body: hasWords(words.join(' ')) }).page({ limit: PAGE })).records,
    insert: (text) => texts.insert(text),
  };
}

export async function mongoBlog(client: MongoClient): Promise<BlogStore> {
  const db = client.db('bench');
  const [posts, texts] = [db.collection<Post>('posts'), db.collection<Text>('texts')];
  await posts.createIndex({ topic: 1, at: 1 });
  await posts.createIndex({ at: 1 });
  await db.collection('comments').createIndex({ postId: 1 });
  // Without a language, the index has no stemming and no stop words, like Synod's.
  await texts.createIndex({ body: 'text' }, { default_language: 'none' });
  // For so few comments, a plain $lookup with $size is faster than one with a pipeline that counts.
  const stages = [
    { $sort: { at: -1 } },
    { $limit: PAGE },
    { $lookup: { from: 'authors', localField: 'authorId', foreignField: '_id', as: 'author' } },
    { $lookup: { from: 'comments', localField: '_id', foreignField: 'postId', as: 'replies' } },
    { $set: { author: { $first: '$author' }, replies: { $size: '$replies' } } },
  ];
  const found = (filter: object): Promise<Text[]> => texts.find(filter).limit(PAGE).toArray();
  return {
    load: (name, batch) => db.collection(name).insertMany(batch),
    page: (topic) => posts.aggregate<ListedPost>([{ $match: { topic } }, ...stages]).toArray(),
    // With $unwind before the second $match, MongoDB takes several times as long.
    postsFrom: (country, until) =>
      posts
        .aggregate<Post>([
          { $match: { at: { $lte: until } } },
          { $sort: { at: -1 } },
          { $lookup: { from: 'authors', localField: 'authorId', foreignField: '_id', as: 'author' } },
          { $match: { 'author.country': country } },
          { $limit: PAGE },
          { $unset: 'author' },
        ])
        .toArray(),
    best: (word) =>
      texts
        .find({ $text: { $search: word } })
        .sort({ score: { $meta: 'textScore' } })
        .limit(BEST)
        .toArray(),
    // Only words in quotes are all required. MongoDB then reads every text that has any of them.
    search: (words) => found({ $text: { $search: words.map((word) => `"${word}"`).join(' ') } }),
    searchByRare: (rare, common) => found({ $text: { $search: rare }, body: new RegExp(`\\b${common}\\b`, 'i') }),
    insert: (text) => texts.insertOne(text),
  };
}
