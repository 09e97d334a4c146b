// The job of the chapters on computation, and the messages between its master and its workers.
import { type AttemptId, hashKey, partitionOf, type SchedulerEvent, type WorkerEffect } from '@synod/mapreduce';
import { jsonProtocol } from '@synod/simulation';

/** Input of the job. Each line is the split of one map task. */
export const LINES = ['the cat sat', 'the dog ran', 'a cat ran', 'the old dog', 'a dog sat', 'the old cat'];
export const PARTITIONS = 2;

/** Words with their counts. */
export type Pairs = readonly (readonly [word: string, count: number])[];

export function map(line: string): Pairs {
  return line.split(' ').map((word) => [word, 1]);
}

export function reduce(pairs: Pairs): Pairs {
  const sums = new Map<string, number>();
  for (const [word, count] of pairs) sums.set(word, (sums.get(word) ?? 0) + count);
  return [...sums].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Returns the pairs that belong to one reduce task. */
export function partition(pairs: Pairs, index: number): Pairs {
  return pairs.filter(([word]) => partitionOf(hashKey(Buffer.from(word)), PARTITIONS) === index);
}

export function pairsText(pairs: Pairs): string {
  return pairs.map(([word, count]) => `${word}:${count}`).join(' ');
}

export type ToMaster = Extract<SchedulerEvent, { kind: 'register' | 'report' | 'progress' }>;
export type ToWorker = WorkerEffect | { readonly kind: 'welcome'; readonly epoch: number };

/** Message between workers. `reader` is the reduce attempt that needs the data. */
export type ShuffleMessage = { readonly reader: AttemptId } & (
  | { readonly kind: 'fetch'; readonly sources: readonly AttemptId[]; readonly partition: number }
  | { readonly kind: 'pairs'; readonly pairs: Pairs }
);

export const SESSION = jsonProtocol<ToMaster, ToWorker>('session');
export const SHUFFLE = jsonProtocol<ShuffleMessage, never>('shuffle');
export const MASTER = 'master';
