// The data of the rows `blog`. Each record follows from its id, so the benchmark knows every answer without asking a system.
import { partitionPoint } from '@synod/runtime';
import { Draws } from '@synod/simulation';

export interface Author {
  readonly _id: number;
  readonly name: string;
  readonly country: number;
}

export interface Post {
  readonly _id: number;
  readonly topic: number;
  readonly at: Date;
  readonly authorId: number;
  readonly title: string;
}

export interface Comment {
  readonly _id: number;
  readonly postId: number;
  readonly text: string;
}

export interface Text {
  readonly _id: number;
  readonly body: string;
}

export type ListedPost = Post & { readonly author: Author | null; readonly replies: number };

export const PAGE = 20;
export const COUNTRIES = 10;
/** Number of hits on the page of a ranked search. */
export const BEST = 10;
export const WORDS = { loaded: 12, inserted: 100 } as const;
const POSTS_PER = { topic: 100, author: 10 } as const;
/** The posts have 0 to 4 comments in turn. */
const COMMENT_CYCLE = 5;
const VOCABULARY = 20_000;
const TEXTS_PER_RARE_WORD = 20;

export class Blog {
  readonly topicCount: number;
  readonly authorCount: number;
  readonly rareWordCount: number;
  /** Running sums of the words' frequencies, which follow Zipf's law. */
  private readonly weights: Float64Array;
  private readonly words = Array.from({ length: VOCABULARY }, (_, rank) => wordOf(rank));

  /** @param count number of posts, and of texts */
  constructor(readonly count: number) {
    this.topicCount = count / POSTS_PER.topic;
    this.authorCount = count / POSTS_PER.author;
    this.rareWordCount = count / TEXTS_PER_RARE_WORD;
    let sum = 0;
    this.weights = Float64Array.from({ length: VOCABULARY }, (_, rank) => (sum += 1 / (rank + 1)));
  }

  author(_id: number): Author {
    return { _id, name: `author ${_id}`, country: _id % COUNTRIES };
  }

  post(_id: number): Post {
    const authorId = new Draws(_id, 'blog', 'author').below(this.authorCount);
    const at = new Date(1_700_000_000_000 + _id * 1_000);
    return { _id, topic: _id % this.topicCount, at, authorId, title: `post ${_id} `.padEnd(100, 'x') };
  }

  comments(postId: number): Comment[] {
    const length = Math.floor(postId / this.topicCount) % COMMENT_CYCLE;
    return Array.from({ length }, (_, at) => ({ _id: at * this.count + postId, postId, text: 'x'.repeat(50) }));
  }

  /** Returns the newest posts of a topic. */
  page(topic: number): ListedPost[] {
    return Array.from({ length: PAGE }, (_, at) => {
      const post = this.post(this.count - (at + 1) * this.topicCount + topic);
      return { ...post, author: this.author(post.authorId), replies: this.comments(post._id).length };
    });
  }

  /** Returns the newest posts up to a given one whose authors live in a country. */
  postsFrom(country: number, lastId: number): Post[] {
    const posts: Post[] = [];
    for (let id = lastId; posts.length < PAGE; id--) {
      const post = this.post(id);
      if (this.author(post.authorId).country === country) posts.push(post);
    }
    return posts;
  }

  /** Returns for the best hits of a word how often each has it. All loaded texts have one length, so nothing else decides. */
  bestCounts(word: string): number[] {
    const counts = Array.from({ length: this.count }, (_, id) => occurrences(this.text(id), word));
    return counts.sort((a, b) => b - a).slice(0, BEST);
  }

  /** Returns a text with one rare word. Beyond the loaded texts, no other text has that word. */
  text(_id: number): Text {
    const { weights } = this;
    const draws = new Draws(_id, 'blog', 'text');
    const isLoaded = _id < this.count;
    const words = Array.from({ length: (isLoaded ? WORDS.loaded : WORDS.inserted) - 1 }, () => {
      const target = (draws.below(2 ** 30) / 2 ** 30) * (weights.at(-1) as number);
      return this.words[partitionPoint(VOCABULARY, (rank) => (weights[rank] as number) < target)];
    });
    return { _id, body: [...words, rareWord(isLoaded ? _id % this.rareWordCount : _id)].join(' ') };
  }

  /** Returns the loaded texts with a rare word and the common one. */
  matches(rare: number): Text[] {
    const texts = Array.from({ length: TEXTS_PER_RARE_WORD }, (_, at) => this.text(rare + at * this.rareWordCount));
    return texts.filter(({ body }) => body.includes(COMMON_WORD));
  }
}

/** Most frequent word. Two in three loaded texts have it. */
export const COMMON_WORD = wordOf(0);

/** Words that one in twenty loaded texts has. */
export const RANKED_WORDS = [wordOf(19), wordOf(20)];

export function occurrences({ body }: Text, word: string): number {
  return body.split(word).length - 1;
}

export function rareWord(number: number): string {
  return wordOf(VOCABULARY + number);
}

/** Returns six letters. So no word lies within another, and neither its length nor its order tells how rare it is. */
function wordOf(rank: number): string {
  const digits = ((rank * 7_654_321 + 26 ** 6 / 2) % 26 ** 6).toString(26).padStart(6, '0');
  return digits.replace(/\d/g, (digit) => 'qrstuvwxyz'.charAt(Number(digit)));
}
