import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Fold, Layout } from '@synod/kernel';
import { SynodError } from '@synod/runtime';
import * as fc from 'fast-check';
import { Collector, type CollectorOptions, type Combiner } from './collector';
import { fetchOutputs } from '../tasks/fetch-outputs';
import type { FetchedPiece, FetchRequest, ShuffleClient } from './shuffle-client';
import { Sorter } from './sorter';

type Pair = readonly [string, string | number];
type Answer = (request: FetchRequest) => Iterable<FetchedPiece>;

let folder: string;
let files = 0;
beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'synod-shuffle-'))));
afterEach(() => rmSync(folder, { recursive: true }));
const newPath = (): string => path.join(folder, String(files++));

function collect(pairs: readonly Pair[], options: Partial<CollectorOptions> = {}) {
  const file = newPath();
  const collector = new Collector({ fold: 'list', partitions: 3, scratchPrefix: file, ...options });
  for (const [key, value] of pairs) {
    collector.pairs.addSlice(Buffer.from(key), 0, key.length, value);
    collector.commit();
    collector.pairs.add('pair of a failed record', '');
    collector.rollback();
  }
  const collected = collector.finish(file);
  collector.release();
  return { ...collected, file, bytes: readFileSync(file) };
}

/** Fetches the map outputs "0", "1", … from one worker, and returns the values of each key as text. */
async function reduce(count: number, answer: Answer, fold: Fold = 'list', memoryBytes?: number): Promise<string[]> {
  const sorter = new Sorter({ fold, scratchPrefix: newPath(), memoryBytes });
  const shuffle: ShuffleClient = {
    async *fetch(_address, request) {
      yield* answer(request);
    },
  };
  const sources = [{ address: 'worker', attempts: Array.from({ length: count }, (_, index) => String(index)) }];
  try {
    await fetchOutputs({ start: 0, end: 3 }, sources, {
      sorter,
      shuffle,
      progress: () => undefined,
      pause: async () => undefined,
    });
    const result = [];
    for (const groups = sorter.groups(); groups.nextKey();) {
      result.push(`${groups.keyText}=${fold === 'sum' ? groups.number() : [...groups.texts()].join()}`);
    }
    return result;
  } finally {
    sorter.release();
  }
}

function serving(...outputs: Buffer[]): Answer {
  return ({ sources }) =>
    sources.flatMap(({ attempt, offset }, index) => {
      const data = outputs[Number(attempt)]!.subarray(offset);
      return [
        { index, data: data.subarray(0, 13), last: false, missing: false },
        { index, data: data.subarray(13), last: true, missing: false },
      ];
    });
}

function textOf(sorter: Sorter, layout: Layout): string {
  const pieces = Array.from(sorter.lines(layout), ({ bytes }) => bytes.toString());
  sorter.release();
  return pieces.join('');
}

describe('spills', () => {
  it.each(['list', 'distinct', 'sum'] as const)(
    'change neither the result nor the digest of the fold %s',
    async (fold) => {
      const value = fc.nat(9).map((tenths) => (fold === 'sum' ? tenths / 10 : String(tenths)));
      const pairs = fc.array(fc.tuple(fc.constantFrom('', 'a', 'b', 'c'), value), { minLength: 10 });
      await fc.assert(
        fc.property(pairs, async (emitted) => {
          const roomy = collect(emitted, { fold });
          const tight = collect(emitted.toReversed(), { fold, memoryBytes: 1 });
          expect(tight).toMatchObject({ digest: roomy.digest, emitted: emitted.length, spills: emitted.length });
          expect(await reduce(1, serving(tight.bytes), fold, 1)).toEqual(await reduce(1, serving(roomy.bytes), fold));
        }),
        { numRuns: 10 },
      );
      expect(readdirSync(folder).filter((name) => name.includes('spills'))).toEqual([]);
    },
  );

  it('share one file, even if there are 1,000', () => {
    const sorter = new Sorter({ fold: 'count', scratchPrefix: newPath(), memoryBytes: 1 });
    const lines = Array.from({ length: 1_000 }, (_, index) => `${index % 700}\n`);
    for (const line of lines) sorter.addLines(Buffer.from(line));
    expect(readdirSync(folder)).toHaveLength(1);
    expect(textOf(sorter, 'keys')).toBe(lines.sort().join(''));
  });

  it('fail the task if they are damaged, even if the reduce function catches the error', () => {
    const scratchPrefix = newPath();
    const sorter = new Sorter({ fold: 'list', scratchPrefix, memoryBytes: 1 });
    for (const letter of 'abcd') sorter.pairs.add('k', letter.repeat(200_000));
    sorter.commit();
    truncateSync(`${scratchPrefix}.spills`, 700_000);
    const groups = sorter.groups();
    groups.nextKey();
    expect(() => [...groups.texts()]).toThrow('truncated');
    expect(() => groups.nextKey()).toThrow('truncated');
    sorter.release();
  });
});

describe('a collector', () => {
  it.each([
    [10, 100, 0],
    [100, 100, 1],
    [100_000, Infinity, 1],
  ])('with %i bytes and an inline limit of %d creates %i files', async (size, inlineBytes, created) => {
    const [file, value] = [newPath(), 'v'.repeat(size)];
    const collector = new Collector({ fold: 'list', partitions: 3, scratchPrefix: file });
    collector.pairs.add('k', value);
    const { inline } = collector.finish(file, inlineBytes);
    collector.release();
    expect(readdirSync(folder)).toHaveLength(created);
    const bytes = inline === undefined ? readFileSync(file) : Buffer.from(inline, 'base64');
    expect(await reduce(1, serving(bytes))).toEqual([`k=${value}`]);
  });

  it('calls the combiner once for each key, and keeps the digest of the emitted pairs', async () => {
    const combine: Combiner = (group, emit) => emit([...group.texts()].join('+'));
    const pairs: Pair[] = [
      ['a', '2'],
      ['b', '5'],
      ['a', '1'],
      ['a', '2'],
    ];
    const output = collect(pairs, { combine });
    expect(output).toMatchObject({ emitted: 4, pairs: 2, digest: collect(pairs).digest });
    expect(await reduce(1, serving(output.bytes))).toEqual(['a=1+2+2', 'b=5']);
  });

  it('puts the pairs of all spills between the offsets of their partition', async () => {
    const partitions = [Buffer.from('b'), Buffer.from('d')];
    const { bytes, offsets } = collect(
      [...'dcabc'].map((key) => [key, 'v']),
      { partitions, memoryBytes: 1 },
    );
    expect(await reduce(1, serving(bytes.subarray(offsets[1], offsets[2])))).toEqual(['b=v', 'c=v,v']);
  });
});

describe('a sorter', () => {
  const counting = (): Sorter => new Sorter({ fold: 'count', scratchPrefix: newPath(), memoryBytes: 16 * 2 ** 20 });

  it('sorts a million distinct keys', () => {
    const keys = (step: number): string =>
      Array.from({ length: 1_000 }, (_, index) => `#${1_000 + ((index * step) % 1_000)}\n`).join('');
    const million = (thousand: string): string =>
      thousand.replace(/#(\d+)\n/g, (_, prefix: string) => thousand.replaceAll('#', prefix));
    const sorter = counting();
    sorter.addLines(Buffer.from(million(keys(337))));
    expect(textOf(sorter, 'keys') === million(keys(1))).toBe(true);
  });

  it('counts ten million values of one key, and a key of a megabyte, without a spill', () => {
    const sorter = counting();
    const large = 'z'.repeat(2 ** 20);
    sorter.addWords(Buffer.alloc(30_000_000, 'ab '), 'whitespace');
    sorter.addWords(Buffer.from(`${large} ${large}`), 'unicode');
    expect(readdirSync(folder)).toEqual([]);
    expect(textOf(sorter, 'counts').replace(large, 'large')).toBe('ab\t10000000\nlarge\t2\n');
  });
});

describe('a reducer adds each block exactly once', () => {
  const EXPECTED = ['a=1', 'b=1', 'c=1'];
  let file: string;
  let bytes: Buffer;
  beforeEach(
    () =>
      ({ file, bytes } = collect(
        [...'abc'].map((key) => [key, '1']),
        { memoryBytes: 1 },
      )),
  );

  const flipped = (at: number): Buffer => Buffer.from(bytes.map((byte, index) => (index === at ? byte ^ 1 : byte)));
  const faultyOnce = (faulty: Answer): Answer => jest.fn(serving(bytes)).mockImplementationOnce(faulty);
  const locating: Answer = () => [
    { index: 0, data: Buffer.alloc(0), file: { path: file, start: 0, end: bytes.length }, last: true, missing: false },
  ];

  it('when the stream breaks at any byte', async () => {
    for (let at = 0; at <= bytes.length; at++) {
      const answer = faultyOnce(function* () {
        yield { index: 0, data: bytes.subarray(0, at), last: false, missing: false };
        throw new SynodError('unavailable', 'reset');
      });
      expect(await reduce(1, answer)).toEqual(EXPECTED);
    }
  });

  it('when the network damages any byte', async () => {
    for (let at = 0; at < bytes.length; at++)
      expect(await reduce(1, faultyOnce(serving(flipped(at))))).toEqual(EXPECTED);
  });

  it('from more sources than one request may name', async () => {
    const outputs = Array.from({ length: 501 }, () => bytes);
    expect((await reduce(501, serving(...outputs)))[0]).toBe(`a=${'1,'.repeat(500)}1`);
  });

  it('from a file on its own machine', async () => {
    expect(await reduce(1, locating)).toEqual(EXPECTED);
  });

  it.each([
    ['is not visible', () => rmSync(file)],
    ['fails half-way', () => writeFileSync(file, flipped(bytes.length - 1))],
  ])('over the network if the local file %s', async (_, damage) => {
    damage();
    expect(await reduce(1, (request) => (request.acceptsFiles ? locating : serving(bytes))(request))).toEqual(EXPECTED);
  });

  it.each([
    ['has a flipped bit', () => flipped(40)],
    ['is cut off', () => bytes.subarray(0, -1)],
    ['is all zeros', () => Buffer.alloc(64)],
  ])('or names the one map output that %s', async (_, damaged) => {
    await expect(reduce(3, serving(bytes, damaged(), bytes))).rejects.toMatchObject({ sources: ['1'] });
  });

  it('or names all outputs of an unreachable worker', async () => {
    const unreachable: Answer = () => {
      throw new SynodError('unavailable', 'refused');
    };
    await expect(reduce(2, unreachable)).rejects.toMatchObject({ sources: ['0', '1'] });
  });
});
