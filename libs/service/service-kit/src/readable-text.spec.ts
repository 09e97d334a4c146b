import * as fc from 'fast-check';
import { inertText, readableText } from './readable-text';

const SPELLED = ['城市 café', '\u0645\u06cc\u200c\u0631\u0648\u0645', '👩🏽\u200d💻', '❤\ufe0f\u200d🔥'];

it.each(SPELLED)('the text %s stays as it is', (text) => {
  expect([readableText(Buffer.from(text)), inertText(text)]).toEqual([text, text]);
});

it.each([
  ['a backslash', '\\x41', String.raw`\x5cx41`],
  ['C0 controls and DEL', '\0\t\n\u001b\u007f', String.raw`\x00\x09\x0a\x1b\x7f`],
  ['a C1 control', '城\u009b', String.raw`城\xc2\x9b`],
  ['a bidi override', '\u202e', String.raw`\xe2\x80\xae`],
  ['a line separator', '\u2028', String.raw`\xe2\x80\xa8`],
  ['a byte order mark', '\ufeffa', String.raw`\xef\xbb\xbfa`],
  ['a joiner that hides in ASCII', 'a\u200db', String.raw`a\xe2\x80\x8db`],
])('the bytes of %s are escaped', (_, text, shown) => {
  expect(readableText(Buffer.from(text))).toBe(shown);
});

it('invalid UTF-8 is escaped, and the text around it stays', () => {
  const [city, surrogate] = [Buffer.from('城'), Buffer.of(0xed, 0xa0, 0x80)];
  const bytes = Buffer.concat([city.subarray(0, 2), city, surrogate, city, city.subarray(0, 1)]);
  expect(readableText(bytes)).toBe(String.raw`\xe5\x9f城\xed\xa0\x80城\xe5`);
});

it('inert JSON has no control characters, and keeps its meaning', async () => {
  const piece = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.constantFrom('\\', '\u009b', '\u202e', '\u{e0001}', '\ud800'),
  );
  await fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      const json = inertText(JSON.stringify(pieces.join('')));
      expect(json).not.toMatch(/(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}]/u);
      expect(JSON.parse(json)).toBe(pieces.join(''));
    }),
  );
});
