// `FORMATS.wordRule` 1 turns a text into words:
//   1. fold    drop accents, and replace each character by its plain form in lower case
//   2. split   a word is a run of letters and digits
//   3. pair    in a script without spaces, each character is a word, and so is each pair of neighbours
// Every version of Node must find the same words, so nothing here asks the runtime about Unicode.
import { IGNORED, PAIRED, REPLACEMENTS, SEPARATORS, SHIFTS } from './characters';

/** Words that a text must have. */
export interface SearchedWords {
  readonly words: readonly string[];
  /** Lists of pairs, of each of which the text must have one. */
  readonly alternatives: readonly (readonly string[])[];
  /** Beginning of one more word. */
  readonly prefix: string | undefined;
}

export interface SearchOptions {
  /** Whether the last word may be unfinished. */
  readonly prefix: boolean;
  /** Whether a run of paired characters may consist of several words. Otherwise it needs all its pairs. */
  readonly gaps: boolean;
}

interface Rule {
  readonly folded: ReadonlyMap<string, string>;
  /** Pattern of a word, or of a run of paired characters. */
  readonly run: RegExp;
  readonly paired: RegExp;
}

const FOLDABLE = /[^\0-@[-\x7f]/gu;
/** Hangul syllable that is written in parts. */
const JAMO = /[\u1100-\u1112][\u1161-\u1175][\u11a8-\u11c2]?/g;
/** Paired character, with the mark of a voiced kana. */
const CHARACTER = /.[\u3099\u309a]?/gu;
/** Character that is often a word by itself: a Chinese one, or a Korean syllable. */
const WORDLIKE = /^[\u3400-\u9fff\uac00-\ud7a3\uf900-\ufaff\u{20000}-\u{3ffff}]/u;

let compiled: Rule | undefined;

/** Returns the different words of some texts. */
export function wordsIn(texts: readonly string[]): Set<string> {
  const words = new Set<string>();
  for (const text of texts) {
    for (const run of runsIn(text)) {
      const characters = pairedCharactersOf(run);
      if (characters === undefined) words.add(run);
      else for (const word of characters.concat(pairsOf(characters))) words.add(word);
    }
  }
  return words;
}

/** Returns the words of a search. */
export function searchedWordsOf(text: string, options: SearchOptions): SearchedWords {
  const runs = runsIn(text);
  const prefix = options.prefix && pairedCharactersOf(runs.at(-1) ?? '') === undefined ? runs.pop() : undefined;
  const lists = runs.flatMap((run) => {
    const characters = pairedCharactersOf(run) ?? [run];
    if (characters.length === 1) return [characters];
    return options.gaps ? demandsWithGaps(characters) : pairsOf(characters).map((pair) => [pair]);
  });
  const words = new Set(lists.filter(({ length }) => length === 1).flat());
  const open = lists.filter((list) => !list.some((word) => words.has(word)));
  return { words: [...words], alternatives: [...new Map(open.map((list) => [list.join(), list])).values()], prefix };
}

/** Returns the words of a text in their order, with each paired character as a word. */
export function tokensIn(text: string): string[] {
  return runsIn(text).flatMap((run) => pairedCharactersOf(run) ?? run);
}

/** Returns the tokens of a search, and appends `mark` to the last. */
export function typedTokensOf(text: string, mark: string): string[] {
  return tokensIn(text).map((token, at, { length }) => (at === length - 1 ? token + mark : token));
}

/**
 * Returns lists of words, of each of which a record must have one. The person has typed no spaces, so the run may be cut anywhere into words
 * of two characters or more. A `WORDLIKE` character may be a word by itself too, but not beside another such word: that would find 海上 for 上海.
 */
function demandsWithGaps(characters: readonly string[]): string[][] {
  const pairs = pairsOf(characters);
  const pairsAt = (first: number, last: number): string[] => pairs.slice(Math.max(0, first - 1), last + 1);
  const covering = characters.flatMap((character, at) => {
    if (!WORDLIKE.test(character)) return [pairsAt(at, at)];
    return WORDLIKE.test(characters[at + 1] ?? '') ? [pairsAt(at, at + 1)] : [];
  });
  const paired = new Set(covering.flatMap((list) => (list.length === 1 ? (list[0]?.match(CHARACTER) ?? []) : [])));
  return [...covering, ...characters.filter((character) => !paired.has(character)).map((character) => [character])];
}

function runsIn(text: string): string[] {
  const { folded, run } = rule();
  const plain = text.replace(FOLDABLE, (character) => folded.get(character) ?? character);
  return plain.replace(JAMO, syllableOf).match(run) ?? [];
}

function pairedCharactersOf(run: string): string[] | undefined {
  return run.charCodeAt(0) > 0x7f && rule().paired.test(run) ? (run.match(CHARACTER) as string[]) : undefined;
}

function pairsOf(characters: readonly string[]): string[] {
  return characters.slice(1).map((second, at) => `${characters[at]}${second}`);
}

/** Composes a syllable. Unicode numbers them by their first consonant, 21 vowels and 28 endings. */
function syllableOf(jamo: string): string {
  const open = 21 * (jamo.charCodeAt(0) - 0x1100) + jamo.charCodeAt(1) - 0x1161;
  return String.fromCharCode(0xac00 + 28 * open + (jamo.length > 2 ? jamo.charCodeAt(2) - 0x11a7 : 0));
}

function rule(): Rule {
  if (compiled !== undefined) return compiled;
  const [paired, separators] = [classOf(PAIRED), classOf(SEPARATORS)];
  return (compiled = {
    folded: foldedCharacters(),
    run: new RegExp(`[^${separators}${paired}]+|[${paired}][${paired}\u3099\u309a]*`, 'gu'),
    paired: new RegExp(`^[${paired}]`, 'u'),
  });
}

function classOf(ranges: string): string {
  return ranges.replace(/\s*(\w+)/g, '\\u{$1}');
}

function foldedCharacters(): Map<string, string> {
  const folded = new Map<string, string>();
  const set = (code: number, text: string): unknown => folded.set(String.fromCodePoint(code), text);
  for (const [, first = '', last = first] of IGNORED.matchAll(/(\w+)-?(\w+)?/g))
    for (let code = parseInt(first, 16); code <= parseInt(last, 16); code++) set(code, '');
  for (const [first, last, target] of SHIFTS) {
    const step = target === first + 1 ? 2 : 1;
    for (let code = first; code <= last; code += step) set(code, String.fromCodePoint(target + code - first));
  }
  for (const [first, texts] of REPLACEMENTS)
    for (const [at, text] of texts.split(',').entries()) if (text !== '') set(first + at, text);
  return folded;
}
