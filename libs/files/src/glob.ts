/** Part of a glob pattern between two slashes. */
export type GlobSegment =
  /** Glob segment `**`, which matches any number of nested folders. Hidden folders do not match. */
  | { readonly kind: 'any-depth' }
  /** Glob segment that matches one file or folder name. Every match begins with `prefix`. */
  | { readonly kind: 'name'; readonly prefix: string; readonly matches: (name: string) => boolean };

/** Pattern without braces. */
export interface Alternative {
  readonly segments: readonly GlobSegment[];
  /** Choices in braces that led to this pattern, each as its position in the glob and its text, such as `4 txt`. */
  readonly choices: readonly string[];
}

/** Parsed glob pattern, such as `logs/*.txt`. */
export interface Glob {
  /** Root folder of the file search. Document names are relative to it. The path ends with `/`, or is empty for the current folder. */
  readonly prefix: string;
  /** Patterns after brace expansion: `a{b,c}` becomes `ab` and `ac`. A file must match one of them. */
  readonly alternatives: readonly Alternative[];
  /** Whether the pattern has no wildcards and therefore names exactly one file or folder. */
  readonly plain: boolean;
}

/** Maximum number of patterns after brace expansion. Each pair of braces multiplies the number. */
const ALTERNATIVES_MAX = 256;
const SPECIAL = /[*?[\]{}\\]/g;
/** Names of the files and folders that systems, editors and batch frameworks leave beside data. */
const BYPRODUCT =
  /^(?:__MACOSX|Icon\r|Thumbs\.db|[dD]esktop\.ini|\$RECYCLE\.BIN|~\$.*|.*~|#.*#|.*\.crc|.*:Zone\.Identifier|.*_\$folder\$|_SUCCESS|_manifest\.json|_temporary|_(?:common_)?metadata|_(?:started|committed)_.*)$/s;
const ESCAPED = /\\([*?[\]{}\\])/g;

/**
 * Parses a glob pattern with the syntax of shells: `*` and `?` within a name, `[a-z]`, `[!a-z]`, `{a,b}`, `**` for any number of folders,
 * and `\` before a literal character. Special characters do not match a hidden name.
 * @throws {SyntaxError} if the pattern is invalid, or has too many alternatives
 */
export function parseGlob(pattern: string): Glob {
  const names = pattern.split('/');
  const plain = plainNameCount(names) === names.length;
  const fixed = Math.min(plainNameCount(names), names.length - 1);
  const prefix = unescapeGlob(names.slice(0, fixed).join('/'));
  const rest = names.slice(fixed).join('/');
  return {
    prefix: fixed === 0 ? '' : `${prefix}/`,
    alternatives: expandBraces(rest, 0).map(({ text, choices }) => ({ segments: segmentsOf(text), choices })),
    plain,
  };
}

/** Returns the pattern that matches only the given path. */
export function escapeGlob(path: string): string {
  return path.replace(SPECIAL, '\\$&');
}

/** Returns the file path of a glob pattern that has no wildcards. */
export function unescapeGlob(pattern: string): string {
  return pattern.replace(ESCAPED, '$1');
}

/** Reports whether wildcards and folders leave out a name: one that begins with a dot, or a byproduct such as `_SUCCESS` or `Thumbs.db`. */
export function isHiddenName(name: string): boolean {
  return name.startsWith('.') || BYPRODUCT.test(name);
}

/** Returns a glob that matches every file in a folder and its subfolders, except hidden ones. */
export function everythingBelow(folder: string): Glob {
  return {
    prefix: `${folder.replace(/\/+$/, '')}/`,
    alternatives: [{ segments: segmentsOf('**'), choices: [] }],
    plain: false,
  };
}

/** Returns the number of names at the start of a pattern that have no wildcards. */
export function plainNameCount(names: readonly string[]): number {
  const count = names.findIndex((name) => name.replace(ESCAPED, '').search(SPECIAL) >= 0);
  return count < 0 ? names.length : count;
}

function segmentsOf(path: string): GlobSegment[] {
  const names = path
    .split('/')
    .filter((name) => name !== '' && name !== '.')
    .filter((name, at, all) => name !== '**' || all[at - 1] !== '**');
  const segments = names.map((name): GlobSegment => (name === '**' ? { kind: 'any-depth' } : nameSegment(name)));
  // A pattern that ends in `**` matches files at any depth.
  return segments.at(-1)?.kind === 'any-depth' ? [...segments, nameSegment('*')] : segments;
}

function nameSegment(pattern: string): GlobSegment {
  const tokens = (pattern.match(TOKEN) ?? []).map(tokenOf);
  const dotted = pattern.startsWith('.') || pattern.startsWith('\\.');
  const byproduct = BYPRODUCT.test(pattern);
  const visible = (name: string): boolean => (name.startsWith('.') ? dotted : byproduct || !BYPRODUCT.test(name));
  const prefix = /^(?:\\.|[^*?[\\])*/su.exec(pattern)![0].replace(/\\(.)/gsu, '$1');
  return { kind: 'name', prefix, matches: (name) => visible(name) && matchTokens(tokens, [...name]) };
}

/** Token of a glob pattern: either the wildcard `*`, or a predicate that matches one character. */
type Token = '*' | ((character: string) => boolean);
/** Regular expression for one glob token: a run of `*`, a character class in brackets, or a single character that may be escaped. */
const TOKEN = /\*+|\[[!^]?.[^\]]*\]|\\?./gsu;

function tokenOf(text: string): Token {
  if (text.startsWith('*')) return '*';
  if (text === '?') return () => true;
  if (text === '[') throw unbalanced('[', ']');
  if (text.startsWith('[')) return setOf(text.slice(1, -1));
  const literal = [...text].at(-1);
  return (character) => character === literal;
}

/** Parses the text between brackets, such as `!a-z_`. */
function setOf(text: string): Token {
  const negated = /^[!^]./su.test(text);
  const code = (character: string): number => character.codePointAt(0) ?? 0;
  const ranges = [...text.slice(Number(negated)).matchAll(/(.)(?:-(.))?/gsu)].map(([range, from = '', to = from]) => {
    if (code(from) > code(to)) throw new SyntaxError(`the range ${range} runs backwards`);
    return { first: code(from), last: code(to) };
  });
  return (character) =>
    negated !== ranges.some(({ first, last }) => first <= code(character) && code(character) <= last);
}

/**
 * Matches a name in at most quadratic time, by backtracking only to the latest star. A regular expression could take exponential time.
 * Source: Cox, "Glob Matching Can Be Simple And Fast Too", 2017.
 */
function matchTokens(tokens: readonly Token[], name: readonly string[]): boolean {
  let retry: { next: number; at: number } | undefined;
  for (let next = 0, at = 0; next < tokens.length || at < name.length;) {
    const [token, character] = [tokens[next], name[at]];
    if (token === '*') retry = { next: next++, at: at + 1 };
    else if (character !== undefined && token?.(character) === true) [next, at] = [next + 1, at + 1];
    else if (retry !== undefined && retry.at <= name.length) ({ next, at } = retry);
    else return false;
  }
  return true;
}

function unbalanced(found: string, missing: string): SyntaxError {
  return new SyntaxError(`a ${found} has no matching ${missing}; write \\${found} for the character itself`);
}

/** Expands braces: `a{b,c}d` becomes `abd` and `acd`. Braces may be nested. */
function expandBraces(pattern: string, position: number): { text: string; choices: string[] }[] {
  let open = -1;
  let depth = 0;
  let commas: number[] = [];
  for (let at = 0; at < pattern.length; at++) {
    const character = pattern[at];
    if (character === '\\') at++;
    else if (character === '{') {
      if (depth++ === 0) open = at;
    } else if (character === ',' && depth === 1) commas.push(at);
    else if (character === '}' && depth === 0) throw unbalanced('}', '{');
    else if (character === '}' && --depth === 0) {
      if (commas.length === 0) continue;
      const cuts = [open, ...commas, at];
      const tails = expandBraces(pattern.slice(at + 1), position + at + 1);
      const choices = cuts.slice(1).flatMap((cut, index) => {
        const start = (cuts[index] as number) + 1;
        const choice = pattern.slice(start, cut);
        return expandBraces(choice, position + start).map((it) => ({
          ...it,
          choices: [`${position + start} ${choice}`, ...it.choices],
        }));
      });
      if (choices.length * tails.length > ALTERNATIVES_MAX)
        throw new SyntaxError(`its braces expand to more than ${ALTERNATIVES_MAX} patterns`);
      const head = pattern.slice(0, open);
      return choices.flatMap((choice) =>
        tails.map((tail) => ({ text: head + choice.text + tail.text, choices: [...choice.choices, ...tail.choices] })),
      );
    }
    if (depth === 0) commas = [];
  }
  if (depth > 0) throw unbalanced('{', '}');
  return [{ text: pattern, choices: [] }];
}
