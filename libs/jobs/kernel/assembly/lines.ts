// Turns sorted blocks into the text of an output file.
import { BLOCK_BYTES, BlockReader } from './block';
import { equal } from './bytes';
import { input, output, Region, resetMemory } from './memory';

/** Formats of the output lines. The order must match `LAYOUTS` in `../src/lines.ts`. */
const enum Layout {
  Pairs,
  Keys,
  Counts,
  Lists,
}

const TAB: u8 = 0x09;
const NEWLINE: u8 = 0x0a;
const COMMA: u8 = 0x2c;

let layout = Layout.Pairs;
let pair = changetype<BlockReader>(0);
/** Copies of the current key and value. Copies are needed because the pairs of one key may span several blocks. */
let key = changetype<Region>(0);
let value = changetype<Region>(0);
let pairsOfKey: u64 = 0;
/** Number of output lines still to write for the current pair. Each repeat of a pair gets its own line. */
let linesDue: u32 = 0;
let lines: u32 = 0;
let keys: u32 = 0;
let pairs: u64 = 0;

export function startLines(newLayout: Layout): void {
  resetMemory();
  layout = newLayout;
  pair = BlockReader.create();
  key = Region.create();
  value = Region.create();
  pairsOfKey = 0;
  linesDue = 0;
}

/** Starts reading the block in the `input` buffer. Later calls of `formatLines` format its pairs. */
export function openBlock(): void {
  pair.open(input);
}

/** Writes the next piece of text to `output`. Returns false once all pairs of the input block are formatted. */
export function formatLines(): bool {
  startPiece();
  while (output.size < 2 * BLOCK_BYTES) {
    if (linesDue > 0) writeDueLine();
    else if (pair.next()) takePair();
    else return false;
  }
  return true;
}

/** Writes the last piece of text to `output`. */
export function endLines(): void {
  startPiece();
  endKey();
}

export function formattedLines(): u32 {
  return lines;
}

export function formattedKeys(): u32 {
  return keys;
}

export function formattedPairs(): f64 {
  return f64(pairs);
}

function startPiece(): void {
  output.size = 0;
  pairs = lines = keys = 0;
}

function hasLinePerKey(): bool {
  return layout >= Layout.Counts;
}

function takePair(): void {
  if (pairsOfKey == 0 || !(pair.sameKey || equal(key.start, key.size, pair.key, pair.keySize))) startKey();
  if (!hasLinePerKey()) linesDue = pair.repeats;
  if (layout == Layout.Lists) {
    if (pairsOfKey > 0 && equal(value.start, value.size, pair.value, pair.valueSize)) return;
    if (pairsOfKey > 0) writeByte(COMMA);
    output.append(pair.value, pair.valueSize);
    value.assign(pair.value, pair.valueSize);
  }
  pairsOfKey += pair.repeats;
  pairs += pair.repeats;
}

function startKey(): void {
  endKey();
  key.assign(pair.key, pair.keySize);
  keys++;
  pairsOfKey = 0;
  if (!hasLinePerKey()) return;
  output.append(key.start, key.size);
  writeByte(TAB);
}

function endKey(): void {
  if (pairsOfKey == 0 || !hasLinePerKey()) return;
  if (layout == Layout.Counts) writeDecimal(pairsOfKey);
  endLine();
}

function writeDueLine(): void {
  output.append(key.start, key.size);
  if (layout == Layout.Pairs) {
    writeByte(TAB);
    output.append(pair.value, pair.valueSize);
  }
  endLine();
  linesDue--;
}

function endLine(): void {
  writeByte(NEWLINE);
  lines++;
}

function writeDecimal(number: u64): void {
  if (number >= 10) writeDecimal(number / 10);
  writeByte(0x30 + u8(number % 10));
}

function writeByte(byte: u8): void {
  store<u8>(output.extend(1), byte);
}
