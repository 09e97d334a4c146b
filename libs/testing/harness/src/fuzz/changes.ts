// Turns valid samples into the cases of a fuzz run.
import { createHash } from 'node:crypto';

export interface Corpus {
  /** Valid inputs. They must be the same in every run, or a seed replays nothing. */
  readonly samples: readonly Buffer[];
  /** Pieces of a text format. With them, the fuzzer also replaces words and nests values deeply. */
  readonly tokens?: readonly string[];
}

export interface FuzzCase {
  /** Index of the sample that was changed. */
  readonly sample: number;
  readonly bytes: Buffer;
  readonly changes: readonly string[];
}

/** Replacement of `removed` bytes at an offset. */
interface Edit {
  readonly name: string;
  readonly at: number;
  readonly removed: number;
  readonly added: Buffer;
}

type Change = (bytes: Buffer, at: number, dice: Dice, corpus: Corpus) => Edit;

const NOTHING = Buffer.alloc(0);
/** Number of repeats that overflows the stack of a recursive parser. */
const DEEP = 20_000;

/** Random numbers that depend only on a text. */
class Dice {
  private readonly bytes: Buffer;
  private used = 0;

  constructor(seed: string) {
    this.bytes = createHash('shake128', { outputLength: 512 }).update(seed).digest();
  }

  take(size: number): Buffer {
    return this.bytes.subarray(this.used, (this.used += size));
  }

  below(bound: number): number {
    return Math.floor((this.take(4).readUInt32LE() / 2 ** 32) * bound);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  /** Returns a size from 1 to 64, mostly a small one. */
  size(): number {
    return 1 + this.below(this.pick([1, 4, 16, 64]));
  }
}

const BINARY_CHANGES: readonly Change[] = [
  (bytes, at, dice) => ({
    name: 'bit flip',
    at,
    removed: 1,
    added: Buffer.of((bytes[at] ?? 0) ^ (1 << dice.below(8))),
  }),
  (bytes, at, dice) => ({
    name: 'step',
    at,
    removed: 1,
    added: Buffer.of((bytes[at] ?? 0) + dice.pick([-2, -1, 1, 2])),
  }),
  integer,
  varint,
  (bytes, at) => ({ name: 'truncation', at, removed: bytes.length - at, added: NOTHING }),
  (_, at, dice) => ({ name: 'deletion', at, removed: dice.size(), added: NOTHING }),
  (_, at, dice) => ({ name: 'insertion', at, removed: 0, added: dice.take(dice.size()) }),
  (bytes, at, dice) => ({ name: 'duplication', at, removed: 0, added: bytes.subarray(at, at + dice.size()) }),
  splice,
];
/** Tokens and words have more weight, because most other changes only break the syntax. */
const TEXT_CHANGES = [...BINARY_CHANGES, token, token, token, word, word, word, word, word, nesting];

/** Returns case number `index` of a seed. */
export function caseOf(corpus: Corpus, seed: number, index: number): FuzzCase {
  const dice = new Dice(`${seed}/${index}`);
  const sample = dice.below(corpus.samples.length);
  let bytes = corpus.samples[sample] as Buffer;
  const changes: string[] = [];
  for (let left = dice.pick([1, 1, 1, 2, 2, 4]); left > 0; left--) {
    const change = dice.pick(corpus.tokens === undefined ? BINARY_CHANGES : TEXT_CHANGES);
    const { name, at, removed, added } = change(bytes, dice.below(bytes.length + 1), dice, corpus);
    bytes = Buffer.concat([bytes.subarray(0, at), added, bytes.subarray(at + removed)]);
    changes.push(`${name} at ${at} (-${removed} +${added.length} bytes ${added.toString('hex', 0, 16)}`.trim() + ')');
  }
  return { sample, bytes, changes };
}

/** Returns a number near a power of two or near the number of bytes left, or a negative one that makes a parser step back. */
function boundary(dice: Dice, bytesLeft: number): bigint {
  const power = 2n ** BigInt(dice.pick([7, 8, 15, 16, 24, 28, 30, 31, 32, 53, 63]));
  return dice.pick([0n, power, power, BigInt(bytesLeft), BigInt(-dice.size())]) + BigInt(dice.below(4) - 2);
}

function integer(bytes: Buffer, at: number, dice: Dice): Edit {
  const size = dice.pick([1, 2, 4, 4, 8]);
  const all = Buffer.alloc(8);
  all.writeBigUInt64LE(BigInt.asUintN(64, boundary(dice, bytes.length - at - size)));
  const added = all.subarray(0, size);
  return { name: 'integer', at, removed: size, added: dice.below(2) === 0 ? added : added.reverse() };
}

/** Replaces the varint at an offset, or overwrites bytes so that later offsets stay valid. */
function varint(bytes: Buffer, at: number, dice: Dice): Edit {
  const digits: number[] = [];
  let rest = BigInt.asUintN(dice.pick([32, 64]), boundary(dice, bytes.length - at));
  for (; rest >= 0x80n; rest >>= 7n) digits.push(Number(rest & 0x7fn) | 0x80);
  const added = Buffer.of(...digits, Number(rest));
  const present = bytes.subarray(at).findIndex((byte) => byte < 0x80) + 1;
  return { name: 'varint', at, removed: dice.pick([present, present, added.length]), added };
}

function splice(bytes: Buffer, at: number, dice: Dice, { samples }: Corpus): Edit {
  const other = dice.pick(samples);
  const from = dice.below(other.length);
  const removed = dice.pick([dice.size(), bytes.length - at]);
  return { name: 'splice', at, removed, added: other.subarray(from, from + removed) };
}

function token(_: Buffer, at: number, dice: Dice, { tokens = [] }: Corpus): Edit {
  const text = dice.pick(tokens);
  const count = dice.below(20) === 0 ? Math.ceil(DEEP / text.length) : 1;
  return { name: 'token', at, removed: 0, added: Buffer.from(text.repeat(count)) };
}

function word(bytes: Buffer, at: number, dice: Dice, { tokens = [] }: Corpus): Edit {
  return { name: 'word', ...wordAt(bytes, at), added: Buffer.from(dice.pick(tokens)) };
}

/** Replaces a word with nested lists or objects. Or repeats the fields around an empty object, which nests a recursive type in itself. */
function nesting(bytes: Buffer, at: number, dice: Dice): Edit {
  const depth = dice.pick([2, 99, 100, 101, DEEP]);
  const found = /(\{"\w+":\[?){1,2}(?=\{\})/.exec(bytes.toString('latin1', at));
  const open = dice.pick(['[', '{"a":', found?.[0] ?? '[']);
  const close = Array.from(open.match(/[[{]/g) ?? [], (bracket) => (bracket === '[' ? ']' : '}')).reverse();
  const place = open === found?.[0] ? { at: at + found.index + open.length, removed: 2 } : wordAt(bytes, at);
  return { name: 'nesting', ...place, added: Buffer.from(`${open.repeat(depth)}{}${close.join('').repeat(depth)}`) };
}

/** Finds the first quoted text, name or number that ends after an offset. */
function wordAt(bytes: Buffer, at: number): Pick<Edit, 'at' | 'removed'> {
  for (const { 0: text, index } of bytes.toString('latin1').matchAll(/"[^"]*"|[\w.+-]+/g))
    if (index + text.length > at) return { at: index, removed: text.length };
  return { at, removed: 0 };
}
