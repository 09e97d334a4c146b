// The kernel's slow twin: the same results from the most obvious code. Strings stand for bytes, with one Latin-1 character for each byte.
import { hashKey } from '@synod/mapreduce';
import type { Layout } from '../lines';
import type { Partitioning, WordRule } from '../table';

export type Pair<Value = string> = readonly [key: string, value: Value];

export const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');

/** Returns the sorted keys, each with its sorted values. */
export function groups<Value>(pairs: readonly Pair<Value>[]): Pair<Value[]>[] {
  const lists = new Map<string, Value[]>(pairs.map(([key]) => [key, []]));
  for (const [key, value] of pairs) lists.get(key)!.push(value);
  return [...lists.keys()].sort().map((key) => [key, lists.get(key)!.sort()]);
}

export function text(pairs: readonly Pair[], layout: Layout): string {
  const linesOf = ([key, values]: Pair<string[]>): string[] => {
    switch (layout) {
      case 'pairs':
        return values.map((value) => `${key}\t${value}\n`);
      case 'keys':
        return values.map(() => `${key}\n`);
      case 'counts':
        return [`${key}\t${values.length}\n`];
      case 'lists':
        return [`${key}\t${[...new Set(values)].join(',')}\n`];
    }
  };
  return groups(pairs).flatMap(linesOf).join('');
}

export function partition(key: string, partitioning: Partitioning): number {
  if (typeof partitioning === 'number') return hashKey(bytesOf(key)) % partitioning;
  return partitioning.filter((boundary) => bytesOf(key).compare(boundary) >= 0).length;
}

export function lines(input: Buffer): string[] {
  return input.length === 0 ? [] : input.toString('latin1').replace(/\n$/, '').split('\n');
}

const segmenter = new Intl.Segmenter('en', { granularity: 'word' });

export function words(input: Buffer, rule: WordRule): string[] {
  if (rule === 'whitespace') return input.toString('latin1').match(/[^\t-\r ]+/g) ?? [];
  return [...segmenter.segment(input.toString())]
    .filter(({ isWordLike }) => isWordLike)
    .map(({ segment }) => Buffer.from(segment).toString('latin1'));
}

/** Computes an exact sum with big integers, and rounds only the total. The numbers must be multiples of 2^-200. */
export function sum(numbers: readonly number[]): number {
  return Number(numbers.reduce((total, number) => total + BigInt(number * 2 ** 200), 0n)) / 2 ** 200;
}
