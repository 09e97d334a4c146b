import type { Groups, Layout, WordRule } from '@synod/kernel';
import { escapeDocumentName, LINE_SEPARATORS, WORD_SEPARATORS } from '@synod/mapreduce';
import type { Block } from '../input/block';
import { requireText } from '../input/encodings';
import type { JobSettings } from '../settings/settings';
import type { Collector } from '../shuffle/collector';
import type { BuiltInName } from '../attempt/orders';
import { addResult } from './built-in-result';
import { grep } from './grep';
import type { MapReduceProgram, Program } from './program';
import { reduceKeys } from './reduce-keys';

const NEWLINE = 0x0a;

/** Returns one of the examples from Dean & Ghemawat, OSDI 2004, §2.1 and §2.3. */
export function builtInProgram(name: BuiltInName, settings: JobSettings): Program {
  return { ...programNamed(name, settings), takesBlocks: true };
}

function programNamed(name: BuiltInName, { words, pattern = '', invalidUtf8 }: JobSettings): Program {
  // Words between white space are bytes, and need no decoding.
  const checked = invalidUtf8 === 'fail' && words === 'unicode' ? checkedText : (blocks: readonly Block[]) => blocks;
  switch (name) {
    case 'wordcount':
      return wordcount(words, checked);
    case 'index':
      return index(words, checked);
    case 'sort':
      return sort();
    case 'grep':
      return grep(pattern, invalidUtf8);
  }
}

type Check = (blocks: readonly Block[]) => readonly Block[];

function checkedText(blocks: readonly Block[]): readonly Block[] {
  for (const block of blocks) requireText(block);
  return blocks;
}

function wordcount(rule: WordRule, checked: Check): MapReduceProgram {
  const joined = joiner();
  return {
    kind: 'map-reduce',
    separators: WORD_SEPARATORS,
    fold: 'count',
    map: mapBlocks((blocks, collector) => collector.addWords(joined(checked(blocks)), rule)),
    reduce: reduceTo('counts', (group) => group.number()),
  };
}

/** Returns the program that lists the documents in which each word occurs. */
function index(rule: WordRule, checked: Check): MapReduceProgram {
  return {
    kind: 'map-reduce',
    separators: WORD_SEPARATORS,
    fold: 'distinct',
    map: mapBlocks((blocks, collector) => {
      for (const { document, bytes } of checked(blocks))
        collector.addWords(bytes, rule, escapeDocumentName(document.rawName));
    }),
    reduce: reduceTo('lists', (group) => [...group.texts()].join(',')),
  };
}

/** Returns the program that sorts lines by their bytes. Range partitions put the output files into one total order. */
function sort(): MapReduceProgram {
  const joined = joiner();
  return {
    kind: 'map-reduce',
    separators: LINE_SEPARATORS,
    fold: 'sort',
    map: mapBlocks((blocks, collector) => collector.addLines(joined(blocks))),
    reduce: reduceTo('keys', (group) => group.number()),
  };
}

function mapBlocks(add: (blocks: readonly Block[], collector: Collector) => void): MapReduceProgram['map'] {
  return async (input, collector, { progress }) => {
    for await (const blocks of input) {
      add(blocks, collector);
      const last = blocks.at(-1);
      if (last !== undefined) progress.report(last.position + last.bytes.length);
    }
  };
}

/**
 * Returns a function that joins blocks into one text, so that many small rows of the store need only one call to the WebAssembly kernel.
 * Each block starts on a new line. Each call of the function overwrites the text that the previous call returned.
 */
function joiner(): (blocks: readonly Block[]) => Buffer {
  let text = Buffer.alloc(0);
  return (blocks) => {
    if (blocks.length === 1) return blocks[0]!.bytes;
    const sizeMax = blocks.reduce((sum, { bytes }) => sum + bytes.length + 1, 0);
    if (text.length < sizeMax) text = Buffer.allocUnsafe(2 * sizeMax);
    let size = 0;
    for (const { bytes } of blocks) {
      text.set(bytes, size);
      size += bytes.length;
      if (size > 0 && text[size - 1] !== NEWLINE) text[size++] = NEWLINE;
    }
    return text.subarray(0, size);
  };
}

/**
 * Returns the reduce step of a built-in program.
 * @param layout line format to use if the output is a text file
 * @param valueOf computes a key's result if the output is not a text file
 */
function reduceTo(layout: Layout, valueOf: (group: Groups) => string | number | bigint): MapReduceProgram['reduce'] {
  return async (sorter, results, attempt) => {
    if (!results.takesLines) {
      const groups = sorter.groups();
      return reduceKeys(groups, results, attempt, () => addResult(results, groups.key, valueOf(groups)));
    }
    for (const { bytes, lines, keys, pairs } of sorter.lines(layout)) {
      results.addLines(bytes, lines);
      attempt.counters['reduce-groups'] += keys;
      attempt.counters['reduce-input-pairs'] += pairs;
    }
  };
}
