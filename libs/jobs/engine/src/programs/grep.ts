import { escapeDocumentName, LINE_SEPARATORS } from '@synod/mapreduce';
import type { Block } from '../input/block';
import { requireText } from '../input/encodings';
import type { Reading } from '../settings/reading';
import { badInput } from '../attempt/failure';
import { addResult } from './built-in-result';
import type { MapOnlyProgram } from './program';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
/**
 * Test for grep patterns that are plain text, and can therefore be searched as literal bytes. A pattern with U+FFFD does not qualify,
 * because that character also matches invalid UTF-8.
 */
const PLAIN_TEXT = /^[^\\^$.*+?()[\]{}|\ufffd]*$/;
/** Test for patterns that name characters beyond ASCII, which text in another encoding would never match. */
const NEEDS_TEXT = /[^\p{ASCII}]|\\[pPux]/u;

/**
 * Returns the program that finds lines. Each result has the key `document:offset`, and the line as its value.
 * @param pattern JavaScript regular expression, with the flag `u`
 */
export function grep(pattern: string, invalidUtf8: Reading['invalidUtf8']): MapOnlyProgram {
  const expression = new RegExp(pattern, 'u');
  const required = PLAIN_TEXT.test(pattern) ? Buffer.from(pattern) : undefined;
  const strict = invalidUtf8 === 'fail';
  const needsText = strict && NEEDS_TEXT.test(pattern);
  return {
    kind: 'map-only',
    separators: LINE_SEPARATORS,
    async map(input, results, { counters, progress }) {
      for await (const blocks of input) {
        for (const block of blocks) {
          const { document, offset, bytes, position } = block;
          if (needsText) requireText(block);
          for (const { start, end, next } of matchingLines(block, expression, required)) {
            const key = Buffer.concat([escapeDocumentName(document.rawName), Buffer.from(`:${offset + start}`)]);
            const line = bytes.subarray(start, end);
            if (strict && results.format === 'jsonl') requireText({ document, offset: offset + start, bytes: line });
            addResult(results, key, line);
            counters['map-output-pairs']++;
            if (results.due) await results.save(String(position + next));
          }
          progress.report(position + bytes.length);
        }
      }
    },
  };
}

/** Offsets of a line. `end` excludes LF and CRLF, and `next` includes them. */
interface Line {
  readonly start: number;
  readonly end: number;
  readonly next: number;
}

/**
 * Returns the lines that match an expression.
 * @param required bytes that every match contains; a native search skips all lines without them
 */
function* matchingLines(block: Block, expression: RegExp, required: Buffer | undefined): Generator<Line> {
  const { bytes } = block;
  for (let start = 0; start < bytes.length;) {
    const found = required === undefined ? start : bytes.indexOf(required, start);
    if (found < 0) return;
    if (found > start) start = bytes.lastIndexOf(NEWLINE, found - 1) + 1;
    const line = lineAt(bytes, start);
    if (matches(expression, block, line)) yield line;
    start = line.next;
  }
}

function matches(expression: RegExp, { document, offset, bytes }: Block, { start, end }: Line): boolean {
  const text = bytes.toString('utf8', start, end);
  try {
    return expression.test(text);
  } catch {
    // The stack of the regular expression is full, and has the same size on every machine.
    throw badInput(
      `the line at byte ${offset + start} of ${document.name} is too long for the pattern; simplify the pattern`,
    );
  }
}

function lineAt(bytes: Buffer, start: number): Line {
  const newline = bytes.indexOf(NEWLINE, start);
  if (newline < 0) return { start, end: bytes.length, next: bytes.length };
  return { start, end: bytes[newline - 1] === RETURN ? newline - 1 : newline, next: newline + 1 };
}
