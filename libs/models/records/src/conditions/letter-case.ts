import { isText, type Packed, packed, unpacked } from '../tuple';

/**
 * Letters whose case is ignored: Latin, Greek, Cyrillic, Armenian, Georgian, Cherokee, Glagolitic and Coptic. Unicode gains new pairs of
 * letters, and every version of Node must compute the same index entries. So this list is part of `FORMATS.collectionRows`.
 */
const CASED =
  /[A-\u024f\u0370-\u0481\u048a-\u0556\u10a0-\u10cd\u13a0-\u13f5\u1c90-\u1cbf\u1e00-\u1ffc\u2c00-\u2ce3\uff21-\uff3a]+/g;
const ASCII = /^[\0-\x7f]*$/;

/** Returns a text in lower case. Unlike `toLowerCase`, it converts a letter in the same way at any position in a word. */
export function foldText(text: string): string {
  if (ASCII.test(text)) return text.toLowerCase();
  return text.replace(CASED, (letters) => letters.toLowerCase().replaceAll('ς', 'σ'));
}

/** Applies `foldText` to an encoded text, or to its beginning. Other elements stay as they are. */
export function foldElement(element: Packed): Packed {
  if (!isText(element)) return element;
  const text = element.slice(1);
  const folded = ASCII.test(text) ? text.toLowerCase() : packed(Buffer.from(foldText(unpacked(text).toString())));
  return element.charAt(0) + folded;
}
