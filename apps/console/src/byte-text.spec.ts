import * as fc from 'fast-check';
import { readableText } from '@synod/service-kit';
import { bytesOf, draftOf, shownValue, valueOfDraft } from './byte-text';

describe('the text of a key', () => {
  it('restores any bytes', async () => {
    const piece = fc.oneof(fc.uint8Array(), fc.string({ unit: 'binary' }), fc.constantFrom('\\x41', '\\', '\ufeff'));
    await fc.assert(
      fc.property(fc.array(piece), (pieces) => {
        const key = Buffer.concat(pieces.map((each) => Buffer.from(each)));
        expect(bytesOf(readableText(key))).toEqual(key);
      }),
    );
  });

  it('keeps readable characters, and escapes those that hide or reorder text', () => {
    expect(readableText(Buffer.from('用户/é\n\u202e'))).toBe('用户/é\\x0a\\xe2\\x80\\xae');
  });
});

it('a long value is cut, and keeps its line breaks', () => {
  expect(shownValue(Buffer.alloc(2 ** 20, 'a\n'), 4)).toEqual({ text: 'a\na\n', bytes: 2 ** 20, cut: true });
});

it('any value passes through a text field unchanged', async () => {
  const parts = fc.array(fc.oneof(fc.uint8Array({ maxLength: 3 }), fc.constantFrom('\r\n', '\\x41', '\\', '键', '\n')));
  await fc.assert(
    fc.property(parts, (all) => {
      const value = Buffer.concat(all.map((part) => Buffer.from(part)));
      const { text, escaped } = draftOf(value);
      expect(valueOfDraft({ text: text.replaceAll(/\r\n?/g, '\n'), escaped })).toEqual(value);
    }),
  );
});

it('an escaped draft with half an escape is refused', () => {
  expect(() => valueOfDraft({ text: 'a\\x0', escaped: true })).toThrow('a backslash must begin a byte');
});
