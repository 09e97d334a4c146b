import * as fc from 'fast-check';
import { indentedJson } from './json-text';

const indented = (text: string) => indentedJson(Buffer.from(text));

it('JSON is indented as JSON.stringify would do it', async () => {
  const values = fc.array(fc.jsonValue({ maxDepth: 5, stringUnit: 'grapheme-ascii' }));
  await fc.assert(
    fc.property(values, (value) =>
      expect(indented(JSON.stringify(value, null, '\t'))).toBe(JSON.stringify(value, null, 2)),
    ),
  );
});

it('large numbers, the order of fields and repeated fields stay, and hidden characters show', () => {
  expect(indented('{"2":12345678901234567890,"1":1.0,"1":"\u202e"}')).toBe(
    '{\n  "2": 12345678901234567890,\n  "1": 1.0,\n  "1": "\\xe2\\x80\\xae"\n}',
  );
});

it.each(['', '7', '"text"', '{"a":', '{a:1}'])('%j is not indented', (text) => expect(indented(text)).toBeUndefined());
