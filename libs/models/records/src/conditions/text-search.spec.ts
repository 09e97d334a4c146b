import * as fc from 'fast-check';
import { matches } from './condition';
import { parseCondition } from './condition-json';
import { includesText } from './text-search';

afterEach(() => jest.restoreAllMocks());

it('a search finds what the runtime finds', () => {
  // Long runs of few pieces give many partial matches.
  const piece = fc.tuple(fc.constantFrom('a', 'ab', 'aab', 'b', '😀'), fc.nat(40)).map(([text, n]) => text.repeat(n));
  const texts = fc.array(piece, { maxLength: 8 }).map((pieces) => pieces.join(''));
  return fc.assert(
    fc.property(texts, texts, fc.nat(), fc.nat(150), (text, other, at, length) => {
      const part = text.slice(at % (text.length + 1)).slice(0, length);
      for (const wanted of [part, `${part}a`, `${part}b`, `b${part}`, other])
        expect(includesText(text, wanted)).toBe(text.includes(wanted));
    }),
    { numRuns: 2_000 },
  );
});

it.each([false, true])('contains compares each character a few times, with ignoreCase: %s', (ignoreCase) => {
  const text = 'a'.repeat(20_000);
  const wanted = `${'a'.repeat(1_000)}b${'a'.repeat(1_000)}`;
  const condition = parseCondition(JSON.stringify({ text: { $contains: wanted, $ignoreCase: ignoreCase } }));
  const includes = jest.spyOn(String.prototype, 'includes');
  const indexOf = jest.spyOn(String.prototype, 'indexOf');
  const charCodeAt = jest.spyOn(String.prototype, 'charCodeAt');
  const found = matches(condition, { text });
  const searched = [...includes.mock.calls, ...indexOf.mock.calls];
  const reads = charCodeAt.mock.calls.length;
  jest.restoreAllMocks();
  expect(found).toBe(false);
  expect(Math.max(...searched.map(([part]) => part.length))).toBeLessThanOrEqual(32);
  expect(reads).toBeLessThan(3 * (text.length + wanted.length));
  expect(matches(condition, { text: `${text}b${text}` })).toBe(true);
});
