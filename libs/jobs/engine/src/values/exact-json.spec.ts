import * as fc from 'fast-check';
import { defineJob } from '../api/define-job';
import { runLocal } from '../local/run-local';
import { runJob } from '../testing/local-engine';
import { narrowed, parseJson, stringifyJson } from './exact-json';

describe('exact JSON', () => {
  it('reads back any integer, and leaves strings and fractions alone', async () => {
    await fc.assert(
      fc.property(fc.bigInt(), fc.jsonValue(), (integer, other) => {
        const rest = JSON.stringify({ other, text: `a\\": ${integer} `, fraction: 1234567890123456.5 });
        const text = `[${integer},${rest}]`;
        expect(parseJson(text)).toEqual([narrowed(integer), parseJson(rest)]);
        expect(stringifyJson(parseJson(text))).toBe(text);
      }),
    );
  });

  it.each([
    ['9007199254740991', 9007199254740991],
    ['-9007199254740992', -9007199254740992n],
    ['9007199254740993.0', 9007199254740993n],
    ['0.12345678901234567', 0.12345678901234566],
    ['12345678901234567e2', 1234567890123456800],
  ])('parses %s', (text, value) => {
    expect(parseJson(text)).toBe(value);
  });

  it('refuses what JSON.parse refuses', () => {
    expect(() => parseJson('{12345678901234567890: 1}')).toThrow(SyntaxError);
  });
});

describe('a 64-bit integer', () => {
  it('survives a job that adds a field to a stored value', async () => {
    const job = defineJob<{ id: bigint }>({
      input: { store: 'a/' },
      map: ({ data, emit }) => emit(data.id, { ...data, seen: null }),
    });
    const { pairs } = await runLocal(job, ['{"id":18446744073709551615}', { id: -9007199254740993n }]);
    expect(pairs).toEqual([
      ['18446744073709551615', '{"id":18446744073709551615,"seen":null}'],
      ['-9007199254740993', '{"id":-9007199254740993,"seen":null}'],
    ]);
  });

  it.each([
    ['sum', (a: bigint, b: bigint) => a + b],
    ['min', (a: bigint, b: bigint) => (a < b ? a : b)],
    ['max', (a: bigint, b: bigint) => (a > b ? a : b)],
  ] as const)('survives the reducer %s, with splits and spills', async (reduce, fold) => {
    const job = defineJob<number | bigint>({ map: ({ data, emit }) => emit('k', data), reduce });
    const near = fc.tuple(fc.constantFrom(0n, 2n ** 53n, 2n ** 64n, -(2n ** 63n)), fc.bigInt(-9n, 9n));
    const integers = fc.array(
      near.map(([base, step]) => base + step),
      { minLength: 1 },
    );
    await fc.assert(
      fc.property(integers, fc.constantFrom(8, 2 ** 24), async (all, memoryBytes) => {
        const { text } = await runJob(job, { 'f.jsonl': all.join('\n') }, { splitBytes: 70, memoryBytes });
        expect(text).toBe(`k\t${all.reduce(fold)}\n`);
      }),
      { numRuns: 25 },
    );
  });
});
