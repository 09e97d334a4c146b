// Notes about the sources of a query travel with the rows: in a shuffle under a key of their own, and in scratch data as lines of their own.
import type { Input, InputBlock } from '../../input/block';
import type { Results } from '../../output/results';
import type { Reduction } from '../shuffles/shuffle';

/** Key of the notes in a shuffle. No key of rows begins with this character. */
export const NOTES_KEY = '#';
/** Start of a note's line in scratch data, with the number of its format. No row begins with this character. */
const LINE_START = '#1';
const NOTE_BYTE = LINE_START.charCodeAt(0);
const NEWLINE = 0x0a;

/** Adds a note to scratch data. It does not count as a row. */
export function writeNote(results: Results, note: string): void {
  results.addLines(Buffer.from(`${LINE_START}${note}\n`), 0);
}

/** Yields scratch data without its notes, and adds those to a set. */
export async function* withoutNotes(input: Input, notes: Set<string>): Input {
  for await (const blocks of input) yield blocks.flatMap((block) => [...rowParts(block, notes)]);
}

function* rowParts(block: InputBlock, notes: Set<string>): Generator<InputBlock> {
  const { bytes, offset, position } = block;
  const part = (start: number, end: number): InputBlock => ({
    ...block,
    bytes: bytes.subarray(start, end),
    offset: offset + start,
    position: position + start,
  });
  let rowsAt = 0;
  for (let at = bytes.indexOf(NOTE_BYTE); at >= 0; at = bytes.indexOf(NOTE_BYTE, Math.max(at + 1, rowsAt))) {
    if (at > 0 && bytes[at - 1] !== NEWLINE) continue;
    if (at > rowsAt) yield part(rowsAt, at);
    rowsAt = bytes.indexOf(NEWLINE, at) + 1 || bytes.length;
    notes.add(bytes.toString('utf8', at + LINE_START.length, rowsAt).trimEnd());
  }
  if (rowsAt < bytes.length) yield part(rowsAt, bytes.length);
}

/** Returns a reduction that gives the notes of a shuffle to `take`, and hides them from the step. */
export function passingNotes(reduction: Reduction, take: (notes: ReadonlySet<string>) => void): Reduction {
  const { groups, produce } = reduction;
  let hasPassed = false;
  return {
    ...reduction,
    produce(subject, work) {
      if (hasPassed || groups.key[0] !== NOTE_BYTE) return produce(subject, work);
      hasPassed = true;
      take(new Set(groups.texts()));
      // The notes are no group: a total over no rows must still see that it has none.
      groups.keys--;
    },
  };
}
