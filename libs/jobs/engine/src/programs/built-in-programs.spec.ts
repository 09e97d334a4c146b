import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { builtInProgram } from './built-in-programs';
import type { BuiltInName } from '../attempt/orders';
import { type LocalJob, runLocally } from '../testing/local-engine';
import { parseSettings } from '../settings/settings';

const settings = parseSettings('{"words":"whitespace","encoding":"utf-8"}');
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
  binary: Buffer.from([0xfd, 0xfe, 0x20, 0x80, 0x0b, 0xff, 0xfe, 0x0a, 0x00]),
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
      fc.property(
        fc.record({ one: document, two: document }),
        fc.integer({ min: 1, max: 80 }),
        fc.integer({ min: 1, max: 5 }),
        fc.integer({ min: 8, max: 200 }),
        async (documents, splitBytes, partitions, memoryBytes) => {
          const job = { documents, splitBytes, partitions, memoryBytes, settings };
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

async function run(name: BuiltInName, given: object, job: Omit<LocalJob, 'program'>): Promise<string> {
  const chosen = parseSettings(JSON.stringify({ ...given, mapOnly: name === 'grep' }));
  const { parts } = await runLocally({ ...job, program: builtInProgram(name, chosen), settings: chosen });
  return Buffer.concat(parts).toString();
}

describe.each(['wordcount', 'index', 'sort', 'grep'] as const)('the input of %s', (name) => {
  const chosen = parseSettings(JSON.stringify({ pattern: 'a', mapOnly: name === 'grep' }));
  const job = { program: builtInProgram(name, chosen), settings: chosen };
  const documents = { ended: 'a b c\n\nd e\r\n', open: 'a\nb c', spaced: 'a b ', empty: '' };

  it.each([1, 2, 3, 99])('is counted in lines when files are split every %i bytes', async (splitBytes) => {
    const { counters } = await runLocally({
      ...job,
      documents: { ...documents, 'packed.gz': gzipSync('a\nb ') },
      splitBytes,
    });
    expect(counters).toMatchObject({ 'map-input-records': 8, 'map-input-bytes': 25 });
  });

  it.each([
    ['text', 6],
    ['auto', 4],
  ] as const)('is counted in the store with the format %s', async (format, count) => {
    const { counters } = await runLocally({ ...job, settings: { ...chosen, format }, documents, from: 'store' });
    expect(counters).toMatchObject({ 'map-input-records': count, 'map-input-bytes': 21 });
  });
});

describe('words', () => {
  it('follow the rules of Unicode by default', async () => {
    const documents = { a: `"Leases", | can't 3.14 系统，网络系统。Leases` };
    expect(await run('wordcount', {}, { documents, splitBytes: 5 })).toBe(
      "3.14\t1\nLeases\t2\ncan't\t1\n系统\t2\n网络\t1\n",
    );
  });

  it('end with their row of the store', async () => {
    expect(await run('wordcount', {}, { documents: { a: 'x y', b: '', c: 'x' }, from: 'store' })).toBe('x\t2\ny\t1\n');
  });
});

describe('sort', () => {
  it.each(['files', 'store'] as const)('puts all lines from %s into one total order', async (from) => {
    const documents = { a: 'pear\n\né\napple\tx\r\nm\n', b: '', c: 'pear\nZ', d: 'apple' };
    const partitions = ['b', 'm', 'm'].map((boundary) => Buffer.from(boundary));
    expect(await run('sort', {}, { documents, from, partitions, splitBytes: 7 })).toBe(
      '\nZ\napple\napple\tx\r\nm\npear\npear\né\n',
    );
  });
});

describe('grep', () => {
  const text = 'ab ab\r\n\nxéab\nb\na\nlast ab';

  it.each(['ab', 'é', '', 'b$', '^$', '^\\p{L}{4}$', 'b\na', '\r', 'absent'])(
    'finds the lines that match %j',
    async (pattern) => {
      const expected = [...text.matchAll(/(.*)\r?\n|(.+)$/g)]
        .map((match) => ({ line: match[1] ?? match[0], offset: Buffer.byteLength(text.slice(0, match.index)) }))
        .filter(({ line }) => new RegExp(pattern, 'u').test(line))
        .map(({ line, offset }) => `log:${offset}\t${line}\n`);
      expect(await run('grep', { pattern }, { documents: { log: text }, splitBytes: 15 })).toBe(expected.join(''));
    },
  );

  it('fails the job for a line that overflows the stack of the pattern', async () => {
    await expect(
      run('grep', { pattern: '^(a|b)*c' }, { documents: { log: Buffer.alloc(2 ** 23, 'a') } }),
    ).rejects.toMatchObject({
      failure: { kind: 'input', message: expect.stringContaining('byte 0 of log') as string },
    });
  });

  it('refuses a bad pattern before anything runs', () => {
    expect(() => parseSettings('{"pattern":"("}')).toThrow('regular expression');
  });
});

describe('output as JSON lines', () => {
  const jsonl = { outputFormat: 'jsonl', words: 'whitespace', pattern: 'x' };

  it.each([
    ['wordcount', { key: 'x', value: 2 }],
    ['sort', { key: 'x', value: 2 }],
    ['index', { key: 'x', value: 'a,b' }],
    ['grep', { key: 'a:0', value: 'x' }],
  ] as const)('holds the pairs of %s', async (name, first) => {
    expect((await run(name, jsonl, { documents: { a: 'x', b: 'x' } })).split('\n')[0]).toBe(JSON.stringify(first));
  });

  it('fails the job for a key that JSON cannot hold', async () => {
    await expect(run('wordcount', jsonl, { documents: { a: Buffer.of(0x80) } })).rejects.toThrow('not valid UTF-8');
  });
});
