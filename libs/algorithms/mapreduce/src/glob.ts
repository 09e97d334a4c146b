/** Part of a glob pattern between two slashes. */
export type GlobSegment =
  /** Glob segment `**`, which matches any number of nested folders. Folders with a leading dot match only if `hidden` is true. */
  | { readonly kind: 'any-depth'; readonly hidden: boolean }
  /** Glob segment that matches one file or folder name. */
  | { readonly kind: 'name'; readonly matches: (name: string) => boolean };

/** Parsed glob pattern, such as `logs/*.txt`. */
export interface Glob {
  /** Root folder of the file search. Document names are relative to it. The path ends with `/`, or is empty for the current folder. */
  readonly prefix: string;
  /** Patterns after brace expansion: `a{b,c}` becomes `ab` and `ac`. A file must match one of them. */
  readonly alternatives: readonly (readonly GlobSegment[])[];
  /** Whether the pattern has no special characters and therefore names exactly one file or folder. */
  readonly plain: boolean;
}

/** Maximum number of patterns after brace expansion. Each pair of braces multiplies the number. */
const ALTERNATIVES_MAX = 256;
const SPECIAL = /[*?[\]{}\\]/;

/**
 * Parses a glob pattern with the syntax of shells: `*` and `?` within a name, `[a-z]`, `[!a-z]`, `{a,b}`, `**` for any number of folders,
 * and `\` before a literal character. Special characters do not match a dot at the start of a name.
 * @throws {SyntaxError} if the pattern is invalid, or has too many alternatives
 */
export function parseGlob(pattern: string): Glob {
  const names = pattern.split('/');
  let fixed = names.findIndex((name) => SPECIAL.test(name));
  const plain = fixed < 0;
  if (plain) fixed = names.length - 1;
  const prefix = names.slice(0, fixed).join('/');
  const rest = names.slice(fixed).join('/');
  return {
    prefix: fixed === 0 ? '' : `${prefix}/`,
    alternatives: expandBraces(rest).map((alternative) => segmentsOf(alternative)),
    plain,
  };
}

/** Returns a glob that matches every file in a folder and its subfolders, hidden files included. */
export function everythingBelow(folder: string): Glob {
  const segments: GlobSegment[] = [
    { kind: 'any-depth', hidden: true },
    { kind: 'name', matches: () => true },
  ];
  return { prefix: `${folder.replace(/\/+$/, '')}/`, alternatives: [segments], plain: false };
}

function segmentsOf(path: string): GlobSegment[] {
  const names = path.split('/').filter((name) => name !== '' && name !== '.');
  const segments = names.map((name): GlobSegment =>
    name === '**' ? { kind: 'any-depth', hidden: false } : nameSegment(name),
  );
  // A pattern that ends in `**` matches files at any depth.
  return segments.at(-1)?.kind === 'any-depth' ? [...segments, nameSegment('*')] : segments;
}

function nameSegment(pattern: string): GlobSegment {
  const expression = new RegExp(`^${nameExpression(pattern)}$`, 'su');
  const hidden = pattern.startsWith('.') || pattern.startsWith('\\.');
  return { kind: 'name', matches: (name) => (hidden || !name.startsWith('.')) && expression.test(name) };
}

function nameExpression(pattern: string): string {
  let expression = '';
  for (let at = 0; at < pattern.length; at++) {
    const character = pattern[at] as string;
    if (character === '*') expression += '.*';
    else if (character === '?') expression += '.';
    else if (character === '\\' && at + 1 < pattern.length) expression += literal(pattern[++at] as string);
    else if (character === '[') {
      const set = /^\[([!^]?)(\]?[^\]]*)\]/u.exec(pattern.slice(at));
      if (set === null) expression += literal(character);
      else {
        expression += `[${set[1] === '' ? '' : '^'}${(set[2] as string).replace(/[\\\]^[]/gu, '\\$&')}]`;
        at += set[0].length - 1;
      }
    } else expression += literal(character);
  }
  return expression;
}

function literal(character: string): string {
  return character.replace(/[\\^$.*+?()[\]{}|/]/u, '\\$&');
}

/** Expands braces: `a{b,c}d` becomes `abd` and `acd`. Braces may be nested. A `{` without a `}` is an ordinary character. */
function expandBraces(pattern: string): string[] {
  let open = -1;
  let depth = 0;
  let commas: number[] = [];
  for (let at = 0; at < pattern.length; at++) {
    const character = pattern[at];
    if (character === '\\') at++;
    else if (character === '{') {
      if (depth++ === 0) open = at;
    } else if (character === ',' && depth === 1) commas.push(at);
    else if (character === '}' && depth > 0 && --depth === 0) {
      if (commas.length === 0) continue;
      const cuts = [open, ...commas, at];
      const tails = expandBraces(pattern.slice(at + 1));
      const choices = cuts
        .slice(1)
        .flatMap((cut, index) => expandBraces(pattern.slice((cuts[index] as number) + 1, cut)));
      if (choices.length * tails.length > ALTERNATIVES_MAX)
        throw new SyntaxError(`its braces expand to more than ${ALTERNATIVES_MAX} patterns`);
      const head = pattern.slice(0, open);
      return choices.flatMap((choice) => tails.map((tail) => head + choice + tail));
    }
    if (depth === 0) commas = [];
  }
  return [pattern];
}
