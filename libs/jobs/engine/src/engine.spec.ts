import fc from 'fast-check';
import { builtInProgram } from './programs/built-in-programs';
import { runLocally } from './testing/local-engine';
import { parseSettings } from './settings/settings';

const settings = parseSettings('{"words":"whitespace"}');
const wordcount = builtInProgram('wordcount', settings);
const index = builtInProgram('index', settings);

/** Counts words in one process with simple data structures, for comparison with the engine. */
function countSequentially(documents: Readonly<Record<string, Uint8Array | string>>): string[] {
  const counts = new Map<string, number>();
  for (const word of wordsOf(documents).map(([word]) => word)) counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts].map(([word, count]) => `${word}\t${count}`);
}

function indexSequentially(documents: Readonly<Record<string, Uint8Array | string>>): string[] {
  const lists = new Map<string, Set<string>>();
  for (const [word, name] of wordsOf(documents)) lists.set(word, (lists.get(word) ?? new Set()).add(name));
  return [...lists].map(([word, names]) => `${word}\t${[...names].sort().join(',')}`);
}

function wordsOf(documents: Readonly<Record<string, Uint8Array | string>>): [string, string][] {
  return Object.entries(documents).flatMap(([name, bytes]) =>
    Buffer.from(bytes as Uint8Array)
      .toString('latin1')
      .split(/[\t\n\v\f\r ]+/)
      .filter((word) => word !== '')
      .map((word): [string, string] => [word, name]),
  );
}

/** Returns the lines of all output files. Fails if the keys of a file are not in ascending order. */
function linesOf(parts: readonly Buffer[]): string[] {
  return parts.flatMap((part) => {
    const lines = part.toString('latin1').split('\n');
    expect(lines.pop()).toBe('');
    const keys = lines.map((line) => line.slice(0, line.indexOf('\t')));
    expect(keys).toEqual([...keys].sort((a, b) => Buffer.compare(Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1'))));
    return lines;
  });
}

const DOCUMENTS = {
  'b.txt': 'the cat\r\nThe  dog\0 \u00e9t\u00e9 x\nno newline at the end',
  'a,1%.txt': 'the the the\n\nprefix prefixes pre \u6f22\u5b57 \ud83d\ude00\n',
  'empty.txt': '',
  binary: Buffer.from([0xff, 0xfe, 0x20, 0x80, 0x0b, 0xff, 0xfe, 0x0a, 0x00]),
};

describe('wordcount', () => {
  it.each([1, 2, 3, 5, 7, 16, 64, 1_000])('equals a sequential run when split every %i bytes', async (splitBytes) => {
    const { parts, counters } = await runLocally({
      program: wordcount,
      documents: DOCUMENTS,
      splitBytes,
      partitions: 3,
    });
    expect(linesOf(parts).sort()).toEqual(countSequentially(DOCUMENTS).sort());
    const size = Object.values(DOCUMENTS).reduce((sum, bytes) => sum + Buffer.byteLength(bytes), 0);
    expect(counters['map-input-bytes']).toBe(size); // Every byte was read by exactly one map.
  });

  it('equals a sequential run on any bytes, split anywhere, spilled often', async () => {
    const letters = fc.constantFrom(0x61, 0x62, 0x41, 0x20, 0x0a, 0x0d, 0x00, 0xc3, 0xa9, 0xff);
    const document = fc.array(letters, { maxLength: 300 }).map((bytes) => Uint8Array.from(bytes));
    await fc.assert(
      fc.asyncProperty(
        fc.record({ one: document, two: document }),
        fc.integer({ min: 1, max: 80 }),
        fc.integer({ min: 1, max: 5 }),
        fc.integer({ min: 8, max: 200 }),
        async (documents, splitBytes, partitions, memoryBytes) => {
          const job = { documents, splitBytes, partitions, memoryBytes };
          const counted = await runLocally({ ...job, program: wordcount });
          expect(linesOf(counted.parts).sort()).toEqual(countSequentially(documents).sort());
          const indexed = await runLocally({ ...job, program: index });
          expect(linesOf(indexed.parts).sort()).toEqual(indexSequentially(documents).sort());
        },
      ),
      { numRuns: 15 },
    );
  });
});

describe('index', () => {
  it('lists the documents of a word in byte order, with what would break the line escaped', async () => {
    const { parts } = await runLocally({ program: index, documents: DOCUMENTS, splitBytes: 9, partitions: 2 });
    const the = linesOf(parts).find((line) => line.startsWith('the\t'));
    expect(the).toBe('the\ta%2C1%25.txt,b.txt');
  });
});
