import type { Layout } from '@synod/kernel';
import { escapeDocumentName, WORD_SEPARATORS } from '@synod/mapreduce';
import type { JobSettings } from '../settings/settings';
import { badInput } from '../tasks/failure';
import type { BuiltInName } from '../tasks/orders';
import type { MapReduceProgram, Program } from './program';

export function builtInProgram(name: BuiltInName, { words }: JobSettings): Program {
  if (name !== 'wordcount' && name !== 'index') throw badInput(`this worker does not know the program ${name}`);
  return {
    kind: 'map-reduce',
    separators: WORD_SEPARATORS,
    fold: name === 'index' ? 'distinct' : 'count',
    async map(input, collector, attempt) {
      for await (const blocks of input) {
        for (const { document, bytes, position } of blocks) {
          collector.addWords(bytes, words, name === 'index' ? escapeDocumentName(document.rawName) : undefined);
          attempt.progress.report(position + bytes.length);
        }
      }
    },
    reduce: writeLines(name === 'index' ? 'lists' : 'counts'),
  };
}

function writeLines(layout: Layout): MapReduceProgram['reduce'] {
  return async (sorter, results, { counters }) => {
    for (const { bytes, lines, keys, pairs } of sorter.lines(layout)) {
      results.addLines(bytes, lines);
      counters['reduce-groups'] += keys;
      counters['reduce-input-pairs'] += pairs;
    }
  };
}
