import { HUFFMAN_BITS } from './hpack-tables';

/**
 * Huffman decoding tree, stored in one array. The children of node `n` are at `2 * n` and `2 * n + 1`. A positive entry is an inner node, a
 * negative entry `~b` is a leaf for the byte `b`, and 0 marks an invalid code. The first coded string builds the tree.
 */
let builtTree: Int16Array | undefined;
/**
 * Limits for the cache of decoded header strings: number of entries, and bytes per entry. A cache helps because clients tend to repeat the
 * same few values.
 */
const KNOWN_MAX = 1_024;
const KNOWN_BYTES_MAX = 64;
const known = new Map<string, string>();
/** Buffer for decoded bytes. */
let scratch = Buffer.alloc(0);

function buildTree(): Int16Array {
  const tree = new Int16Array(2 * 256);
  const bytes = HUFFMAN_BITS.map((bits, byte) => ({ bits, byte })).sort((a, b) => a.bits - b.bits || a.byte - b.byte);
  let nodes = 1;
  let code = 0;
  let length = 0;
  for (const { bits, byte } of bytes) {
    code *= 2 ** (bits - length);
    length = bits;
    let node = 0;
    for (let bit = bits - 1; bit > 0; bit--) {
      const child = 2 * node + (Math.floor(code / 2 ** bit) % 2);
      node = tree[child] ||= nodes++;
    }
    tree[2 * node + (code % 2)] = ~byte;
    code++;
  }
  return tree;
}

/**
 * Decodes a Huffman-coded string (RFC 7541 §5.2).
 * @returns the text; undefined if the bytes are not a valid code
 */
export function huffmanDecoded(bytes: Buffer, start: number, end: number): string | undefined {
  const key = bytes.toString('latin1', start, end);
  const found = known.get(key);
  if (found !== undefined) return found;
  const tree = (builtTree ??= buildTree());
  if (scratch.length < 2 * (end - start)) scratch = Buffer.alloc(2 * (end - start)); // The shortest code has 5 bits.
  let length = 0;
  let node = 0;
  /** Number of bits read since the last complete Huffman code. At the end of the input, these bits are padding and must all be ones. */
  let rest = 0;
  let ones = true;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    for (let bit = 7; bit >= 0; bit--) {
      const one = (byte >> bit) & 1;
      const next = tree[2 * node + one] as number;
      if (next > 0) {
        node = next;
        rest++;
        ones &&= one === 1;
      } else if (next < 0) {
        scratch[length++] = ~next;
        node = rest = 0;
        ones = true;
      } else return undefined; // The end-of-string symbol must not occur.
    }
  }
  if (rest > 7 || !ones) return undefined; // The padding is shorter than a byte and consists of ones.
  const text = scratch.toString('latin1', 0, length);
  if (known.size >= KNOWN_MAX) known.clear();
  if (key.length <= KNOWN_BYTES_MAX) known.set(key, text);
  return text;
}
