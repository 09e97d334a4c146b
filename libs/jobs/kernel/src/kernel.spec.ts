import * as fc from 'fast-check';
import { csvMarks } from './marks';
import { countNewlines } from './newlines';
import {
  BlockWriter,
  type Fold,
  formatLines,
  Groups,
  type Layout,
  MemoryLimitError,
  mergeRuns,
  partitionCount,
  Table,
} from './index';
import * as twin from './testing/twin';
import { bytesOf, type Pair } from './testing/twin';

const stringOf = (units: readonly string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...units), maxLength, size: 'max' });
/**
 * Generator of strings that are often equal. The lengths of their common prefixes are close to the kernel's size limits for sort ranks,
 * short keys and SIMD vectors.
 */
const bytes = fc
  .tuple(fc.constantFrom(0, 3, 8, 14, 15, 31, 60), stringOf(['\0', '\n', 'a', '\xff'], 2))
  .map(([shared, rest]) => 'a'.repeat(shared) + rest);
const pairsOf = <Value>(value: fc.Arbitrary<Value>, key = bytes) =>
  fc.array(fc.tuple(key, value), { maxLength: 60, size: 'max' });
const runsOf = <Value>(pairs: fc.Arbitrary<Pair<Value>[]>) => fc.array(pairs, { maxLength: 5 });

function withTable<T>(fold: Fold, pairs: readonly Pair<string | number>[], use: (table: Table) => T): T {
  const table = new Table(fold, 1);
  const block = new BlockWriter();
  for (const [key, value] of pairs)
    block.addSlice(bytesOf(key), 0, key.length, typeof value === 'number' ? value : bytesOf(value));
  table.addBlock(block.take());
  const result = use(table);
  table.release();
  return result;
}

function merged(fold: Fold, runs: readonly Pair<string | number>[][]): Iterable<Buffer> {
  return mergeRuns(
    runs.map((run) => withTable(fold, run, (table) => Array.from(table.sorted(), (block) => Buffer.from(block)))),
  );
}

function textOf(blocks: Iterable<Buffer>, layout: Layout): string {
  return Array.from(formatLines(blocks, layout), (piece) => piece.bytes.toString('latin1')).join('');
}

function read<T>(blocks: Iterable<Buffer>, fold: Fold, valueOf: (groups: Groups) => T): Pair<T>[] {
  const groups = new Groups(blocks, fold);
  const result: Pair<T>[] = [];
  while (groups.nextKey()) result.push([groups.key.toString('latin1'), valueOf(groups)]);
  return result;
}

function expectKeys(add: (table: Table) => void, keys: string[]): void {
  withTable('count', [], (table) => {
    add(table);
    expect(textOf(table.sorted(), 'keys')).toBe([...keys.sort(), ''].join('\n'));
    expect(table.pairs).toBe(keys.length);
  });
}

describe('the kernel agrees with its twin', () => {
  it.each(['pairs', 'keys', 'counts', 'lists'] as const)('on sorted and merged %s', async (layout) => {
    await fc.assert(
      fc.property(runsOf(pairsOf(bytes)), (runs) => {
        expect(textOf(merged('list', runs), layout)).toBe(twin.text(runs.flat(), layout));
      }),
      { numRuns: 40 },
    );
  });

  it.each([
    ['list', (values: string[]) => values],
    ['distinct', (values: string[]) => [...new Set(values)]],
  ] as const)('on the values of the fold %s', async (fold, expected) => {
    // Large values make keys span blocks.
    const value = fc.oneof(
      { weight: 15, arbitrary: stringOf(['a', 'b'], 2) },
      { weight: 1, arbitrary: fc.constant('a'.repeat(140_000)) },
    );
    await fc.assert(
      fc.property(runsOf(pairsOf(value, stringOf(['k'], 3))), (runs) => {
        const groups = twin.groups(runs.flat()).map(([key, values]) => [key, expected(values)]);
        expect(read(merged(fold, runs), fold, (cursor) => [...cursor.texts()])).toEqual(groups);
        expect(read(merged(fold, runs), fold, () => 'unread')).toHaveLength(groups.length);
        expect(textOf(merged(fold, runs), 'lists')).toBe(twin.text(runs.flat(), 'lists'));
      }),
      { numRuns: 25 },
    );
  });

  it.each([
    ['sum', twin.sum],
    ['min', (numbers: number[]) => Math.min(...numbers)],
    ['max', (numbers: number[]) => Math.max(...numbers)],
    ['count', (numbers: number[]) => numbers.length],
  ] as const)('on the exact %s', async (fold, expected) => {
    const number = fc.oneof(
      fc.integer().map((cents) => cents / 100),
      fc.constantFrom(1, -1, 2 ** 53, -(2 ** 53), 2 ** -60, -(2 ** -60), 1e40, -1e40),
    );
    await fc.assert(
      fc.property(runsOf(pairsOf(number, stringOf(['k'], 12))), (runs) => {
        const results = twin.groups(runs.flat()).map(([key, numbers]) => [key, expected(numbers)]);
        expect(read(merged(fold, runs), fold, (groups) => Number(groups.number()))).toEqual(results);
      }),
      { numRuns: 40, examples: [[[[2 ** 53, 1, 2 ** -60].map((tie): Pair<number> => ['k', tie])]]] },
    );
  });

  it('on keys that stay tied for many rounds of the sort', () => {
    const keys = Array.from(
      { length: 900 },
      (_, index) => 'a\0'[index % 2]!.repeat((index * 37) % 101) + 'b'.repeat(index % 3),
    );
    expectKeys((table) => table.addLines(bytesOf(`${keys.join('\n')}\n`)), keys);
  });

  it('on hundreds of lines that pass through both tables of a sort', async () => {
    const line = fc.tuple(stringOf(['\0', 'a', '\xff'], 5), bytes).map((parts) => `${parts.join('')}\n`);
    await fc.assert(
      fc.property(fc.array(line, { minLength: 400 }), (lines) => {
        const text = bytesOf(lines.join('').repeat(2));
        const blocks = withTable('sort', [], (mapped) =>
          withTable('sort', [], (reduced) => {
            mapped.addLines(text);
            for (const block of mapped.partitioned(1)(0)) reduced.addBlock(block);
            return Array.from(reduced.sorted(), (block) => Buffer.from(block));
          }),
        );
        const pairs = twin.lines(text).map((key): Pair => [key, '']);
        expect(textOf(blocks, 'keys')).toBe(twin.text(pairs, 'keys'));
        expect(read(blocks, 'sort', (groups) => groups.number())).toEqual(
          twin.groups(pairs).map(([key, { length }]) => [key, length]),
        );
      }),
      { numRuns: 5 },
    );
  });

  it('on hash and range partitions', async () => {
    const ranges = fc.array(bytes).map((boundaries) => boundaries.sort().map(bytesOf));
    await fc.assert(
      fc.property(pairsOf(bytes), fc.oneof(fc.integer({ min: 1, max: 9 }), ranges), (pairs, partitioning) =>
        withTable('list', pairs, (table) => {
          const blocksOf = table.partitioned(partitioning);
          const found = Array.from({ length: partitionCount(partitioning) }, (_, partition) =>
            read(blocksOf(partition), 'list', () => partition),
          );
          expect(twin.groups(found.flat())).toEqual(
            twin.groups(pairs).map(([key]) => [key, [twin.partition(key, partitioning)]]),
          );
        }),
      ),
    );
  });

  it('on lines and on words between whitespace', async () => {
    await fc.assert(
      fc.property(stringOf([...'\0\b\t\n\v\f\r\x0e a\xa0\xff', 'b'.repeat(15)], 100).map(bytesOf), (text) => {
        expectKeys((table) => table.addLines(text), twin.lines(text));
        expectKeys((table) => table.addWords(text, 'whitespace'), twin.words(text, 'whitespace'));
      }),
    );
  });

  const expectWords = (text: Buffer): void =>
    expectKeys((table) => table.addWords(text, 'unicode'), twin.words(text, 'unicode'));

  it('on Unicode words around every ASCII character', () => {
    const neighbors = ['', 'a', '1', '_'];
    for (let code = 0; code < 128; code++) {
      expectWords(
        bytesOf(
          neighbors.flatMap((left) => neighbors.map((right) => left + String.fromCharCode(code) + right)).join(' '),
        ),
      );
    }
  });

  it('on Unicode words in mixed text', async () => {
    const ascii = [...`aZ09_.,;:'"-@  \n`, 'abcdefghijklmno'];
    const other = ['é', '\u0301', '’', '分布式', '系统', '。', 'мир', 'א', '😀', '\u00a0', '\u200d'];
    const text = fc.oneof(stringOf(ascii, 80), stringOf([...ascii, ...other], 80));
    await fc.assert(
      fc.property(text, (words) => expectWords(Buffer.from(words))),
      { numRuns: 300 },
    );
  });

  it.each([
    ['Chinese without whitespace', Buffer.from('分布式系统由多个节点组成，节点之间通过网络通信。'.repeat(150))],
    ['Chinese without punctuation', Buffer.from('分布式系统由多个节点组成'.repeat(250))],
    ['a word longer than a window', Buffer.from(`a-${'é'.repeat(5_000)}-b`)],
    ['invalid UTF-8', bytesOf('ab\xffcd \xe5\x88 ef')],
  ])('on %s', (_, text) => expectWords(text));
});

describe('a digest', () => {
  const digestOf = (pairs: Pair<string | number>[], fold: Fold = 'list') =>
    withTable(fold, pairs, (table) => table.digest);

  it('ignores the order of the pairs, and notices any other difference', async () => {
    await fc.assert(
      fc.property(pairsOf(bytes), bytes, bytes, (pairs, a, b) => {
        expect(digestOf(pairs.toReversed())).toBe(digestOf(pairs));
        expect(digestOf([...pairs, [a, b], [a, b]])).not.toBe(digestOf(pairs));
        expect(digestOf([[a, b]]) === digestOf([[b, a]])).toBe(a === b);
        expect(
          digestOf(
            [
              [a, 1],
              [b, 2],
            ],
            'sum',
          ) ===
            digestOf(
              [
                [a, 2],
                [b, 1],
              ],
              'sum',
            ),
        ).toBe(a === b);
      }),
    );
  });
});

describe('a table', () => {
  it('counts beyond 32 bits', () => {
    const writer = new BlockWriter();
    writer.add('k', '');
    const block = writer.take();
    block.writeUInt32LE(3e9, 8);
    withTable('count', [], (table) => {
      table.addBlock(Buffer.concat([block, block, block]));
      expect(textOf(table.sorted(), 'counts')).toBe('k\t9000000000\n');
    });
  });

  it('reuses the memory of a released table', () => {
    const memoryOf = () => withTable('list', [['k', 'v']], (table) => [...table.sorted()][0]!.buffer);
    expect(memoryOf() === memoryOf()).toBe(true);
  });
});

describe('a block writer', () => {
  it('encodes strings as UTF-8', async () => {
    await fc.assert(
      fc.property(stringOf(['abcdefghij', 'a', 'é', '😀'], 12), fc.string(), (key, value) => {
        const [fromText, fromBytes] = [new BlockWriter(), new BlockWriter()];
        fromText.add(key, value);
        fromBytes.add(Buffer.from(key), Buffer.from(value));
        return fromText.take().equals(fromBytes.take());
      }),
    );
  });

  it('refuses more than 512 MiB with the error that no other machine can avoid', () => {
    expect(() => new BlockWriter().add('k', Buffer.allocUnsafe(2 ** 29))).toThrow(MemoryLimitError);
  });

  it('refuses lone surrogates, numbers without a sum and bad ranges, and stays unchanged', () => {
    const writer = new BlockWriter();
    expect(() => writer.add('\ud800', '')).toThrow('lone surrogate');
    expect(() => writer.add('k', 'a\udc00')).toThrow('lone surrogate');
    for (const number of [NaN, -Infinity, 1e300]) expect(() => writer.addNumber('k', number)).toThrow('1e+290');
    for (const start of [-1, 0.5, 2, NaN])
      expect(() => writer.addSlice(bytesOf('ab'), start, 1, '')).toThrow('not a range');
    expect(writer.size).toBe(0);
  });
});

it.each([0, 1, 15, 16, 17, 600_001])('the kernel counts the line feeds in %i bytes', (size) => {
  expect(countNewlines(Buffer.alloc(size, '\nab'))).toBe(Math.ceil(size / 3));
});

it('the marks of CSV are all its delimiters, quotes and line ends', async () => {
  const texts = fc.string({ unit: fc.constantFrom('a', ';', ',', '"', '\n', '\r', 'é'), maxLength: 200, size: 'max' });
  await fc.assert(
    fc.property(texts, (text) => {
      const bytes = Buffer.from(text);
      const expected = [...bytes.toString('latin1').matchAll(/[;"\n\r]/g)].map(({ index }) => index);
      expect([...csvMarks(bytes, 0x3b)]).toEqual(expected);
    }),
    { examples: [[`${'a'.repeat(262_143)};;a;`]] },
  );
});
