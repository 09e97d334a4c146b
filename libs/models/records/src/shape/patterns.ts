// Patterns of shapes run in RE2, whose time is linear in the text. With JavaScript's own engine, one short text could stall a node.
import type * as Re2 from 're2js';

const PATTERN_LENGTH_MAX = 1_000;
/** Number of instructions of one pattern. A counted repetition, such as `a{50}`, is written out. */
const PATTERN_SIZE_MAX = 2_000;
/** Number of characters after which the patterns free their caches, which may grow by a state with each character. */
const CACHED_LENGTH_MAX = 1 << 16;

const cached = new Set<Re2.RE2JS>();
let cachedLength = 0;

export class Pattern {
  private constructor(private readonly program: Re2.RE2JS) {}

  /** Compiles a regular expression as with the flag `u`. Returns undefined if it is invalid, too large, or needs backtracking. */
  static of(source: string): Pattern | undefined {
    if (source.length > PATTERN_LENGTH_MAX) return undefined;
    // Most processes never meet a pattern, so the library loads on first use.
    // oxlint-disable-next-line typescript/no-require-imports
    const { RE2JS } = require('re2js') as typeof Re2;
    try {
      const program = RE2JS.compile(RE2JS.translateRegExp(new RegExp(source, 'u')));
      return program.programSize() <= PATTERN_SIZE_MAX ? new Pattern(program) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Number of steps that one character can take. */
  get size(): number {
    return this.program.programSize();
  }

  test(text: string): boolean {
    if (cachedLength > CACHED_LENGTH_MAX) {
      for (const program of cached) program.reset();
      cached.clear();
      cachedLength = 0;
    }
    cached.add(this.program);
    cachedLength += text.length;
    return this.program.test(text);
  }
}
