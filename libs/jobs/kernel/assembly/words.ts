// Cuts the text in `input` into lines or words, and adds each as a key.
import { addKey, addLine, foldQueue } from './fold';
import { input, output, SLACK } from './memory';

const NEWLINE: u8 = 0x0a;

export function addLines(): void {
  const end = padInput();
  let start = input.start;
  for (let at = start; start < end; at += 16) {
    let ends = i8x16.bitmask(inRange(v128.load(at), NEWLINE, NEWLINE));
    for (; ends != 0 && start < end; ends &= ends - 1) {
      const lineEnd = at + usize(ctz(ends));
      addLine(start, lineEnd - start);
      start = lineEnd + 1;
    }
  }
  foldQueue();
}

const enum Rule {
  Whitespace,
  Unicode,
}

export function addWhitespaceWords(): void {
  addWords(Rule.Whitespace);
}

/**
 * Adds the words of all ASCII tokens. Writes the remaining tokens to `output`, one per line, so that JavaScript can split them with
 * `Intl.Segmenter`.
 */
export function addUnicodeWords(): void {
  output.size = 0;
  addWords(Rule.Unicode);
}

/** Finds the tokens between whitespace. Examines 64 bytes at a time with a bit mask, to avoid a branch for each byte. */
function addWords(rule: Rule): void {
  const end = padInput();
  let start = input.start;
  for (let at = start; at <= end; at += 64) {
    let ends = whitespace(at) | (whitespace(at + 16) << 16) | (whitespace(at + 32) << 32) | (whitespace(at + 48) << 48);
    for (; ends != 0; ends &= ends - 1) {
      const size = at + usize(ctz(ends)) - start;
      if (size > 0) {
        if (rule == Rule.Whitespace || isPlainWord(start, size)) addKey(start, size);
        else segment(start, start + size);
      }
      start += size + 1;
    }
  }
  foldQueue();
}

/** Pads the input text with newlines, so that the last word needs no special case. Returns the end address of the unpadded text. */
function padInput(): usize {
  memory.fill(input.start + input.size, NEWLINE, SLACK);
  return input.start + input.size;
}

function inRange(bytes: v128, first: u8, last: u8): v128 {
  return i8x16.le_u(i8x16.sub(bytes, i8x16.splat(first)), i8x16.splat(last - first));
}

/** Returns one bit for each of 16 bytes: 1 for ASCII whitespace. */
function whitespace(at: usize): u64 {
  const bytes = v128.load(at);
  return i8x16.bitmask(v128.or(i8x16.eq(bytes, i8x16.splat(0x20)), inRange(bytes, 0x09, 0x0d)));
}

/** Returns whether a token consists of at most 16 ASCII letters and digits. */
function isPlainWord(start: usize, size: usize): bool {
  const bytes = v128.load(start);
  const letters = inRange(v128.or(bytes, i8x16.splat(0x20)), 0x61, 0x7a);
  return usize(ctz(~i8x16.bitmask(v128.or(letters, inRange(bytes, 0x30, 0x39))))) == size;
}

const APOSTROPHE: u8 = 0x27;
const COMMA: u8 = 0x2c;
const PERIOD: u8 = 0x2e;
const COLON: u8 = 0x3a;
const SEMICOLON: u8 = 0x3b;
const UNDERSCORE: u8 = 0x5f;

/**
 * Splits a whitespace-delimited token into words, and adds them as keys. A token that needs `Intl.Segmenter` goes to `output` instead.
 * Source: Unicode Standard Annex 29, §4.1.1, rules WB5 to WB13b.
 */
function segment(start: usize, end: usize): void {
  if (needsSegmenter(start, end)) {
    output.append(start, end - start);
    store<u8>(output.extend(1), NEWLINE);
    return;
  }
  for (let at = start; at < end; at++) {
    const word = at;
    while (isWordByte(at) || (at > word && joinsNeighbors(at))) at++;
    // A single underscore is not a word.
    if (at - word > 1 || isLetter(word) || isDigit(word)) addKey(word, at - word);
  }
}

/**
 * Returns whether a token has a non-ASCII byte, or a colon between letters. ICU versions disagree on whether such a colon separates words.
 */
function needsSegmenter(start: usize, end: usize): bool {
  for (let at = start; at < end; at++) {
    const byte = load<u8>(at);
    if (byte >= 0x80 || (byte == COLON && at > start && isLetter(at - 1) && isLetter(at + 1))) return true;
  }
  return false;
}

/** Returns whether a punctuation mark is part of a word, as in "can't" and "3.14". */
function joinsNeighbors(at: usize): bool {
  const mark = load<u8>(at);
  const inNumber = isDigit(at - 1) && isDigit(at + 1);
  if (mark == PERIOD || mark == APOSTROPHE) return inNumber || (isLetter(at - 1) && isLetter(at + 1));
  return inNumber && (mark == COMMA || mark == SEMICOLON);
}

function isWordByte(at: usize): bool {
  return isLetter(at) || isDigit(at) || load<u8>(at) == UNDERSCORE;
}

function isLetter(at: usize): bool {
  return u32(load<u8>(at) | 0x20) - 0x61 < 26;
}

function isDigit(at: usize): bool {
  return u32(load<u8>(at)) - 0x30 < 10;
}
