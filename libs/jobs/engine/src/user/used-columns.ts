// Finds the columns that a function can read, from its text. Rows then stay plain objects, and the other columns are never fetched.
// Getters or a proxy would find the columns at run time, but would break `{ ...data }` or `structuredClone(data)`.
//
// The search follows the first parameter through `a.b`, `a['b']` and `const { b } = a;`. Any other mention of a row, even in a string or
// a comment, counts as a use of all columns. So a form that the search does not know costs time, and never a value.

/** Letter of a name. Anything beyond ASCII but white space counts, because Unicode's classes take milliseconds to compile. */
const LETTER = String.raw`(?:[\w$]|[^\s\x00-\x7f])`;
const NAME = String.raw`(?!\d)${LETTER}+(?!${LETTER})`;
const TEXT = String.raw`"[^"\\\n]*"|'[^'\\\n]*'`;
/** Fields of a record or batch that hold something for each column. */
const TABLES = ['data', 'columns', 'vectors'];
/** Fields of a record or batch that show no cell. */
const NO_CELLS = 'key document offset id emit emitSlice emitColumns count source params sideFiles store'.split(' ');
/** Largest function that is searched. The time of the search grows faster than its text. */
const TEXT_LENGTH_MAX = 20_000;

/** Fields that lead from the parameter to a value, such as `data` and `city`. */
type Path = readonly string[];

/** Returns the names of all columns that `map` or `mapBatch` can read, or undefined if it may read any. */
export function usedColumns(map: (input: never) => unknown): ReadonlySet<string> | undefined {
  // Bundlers write the letters beyond ASCII as escapes.
  const text = Function.prototype.toString.call(map).replace(/\\u[\da-f]{4}|\\x[\da-f]{2}/gi, (escape) => {
    const code = parseInt(escape.slice(2), 16);
    return code > 0x7f ? String.fromCharCode(code) : escape;
  });
  if (text.length > TEXT_LENGTH_MAX || /\b(?:arguments|eval)\b|\\u/.test(text)) return undefined;
  const search = new Search(text);
  return search.followParameter() ? search.columns : undefined;
}

/** Each method returns false if a row may be used in an unknown way. */
class Search {
  readonly columns = new Set<string>();
  private at = 0;
  /** Variables that hold the parameter or one of its tables, by the position of their declaration. */
  private readonly variables = new Map<number, { readonly name: string; readonly path: Path }>();

  constructor(private readonly text: string) {}

  followParameter(): boolean {
    const head = String.raw`(?:async\s+)?(?=${NAME}\s*=>)|(?:${NAME}\s*){0,3}\(`;
    if (this.take(head) === undefined || !this.followPattern([])) return false;
    // The loop also visits the variables that it adds.
    for (const [declared, { name, path }] of this.variables) {
      const mention = new RegExp(String.raw`(?<![\w$]|[\w$)\]?]\.)${name.replaceAll('$', '\\$')}(?![\w$])`, 'g');
      for (const { index } of this.text.matchAll(mention)) {
        if (index !== declared && !this.followMention(index, name, path)) return false;
      }
    }
    return true;
  }

  private followMention(start: number, name: string, from: Path): boolean {
    const path = [...from];
    this.at = start + name.length;
    for (let member; holdsRow(path) && (member = this.take(String.raw`\??\.${NAME}|\[(?:${TEXT})\]`)) !== undefined;) {
      path.push(member.startsWith('[') ? member.slice(2, -2) : member.replace(/^\??\./, ''));
    }
    if (!holdsRow(path)) return this.use(path);
    // A bundler keeps the comment and the parentheses of a JSDoc cast.
    const before = /\b(?:const|let|var)\b(?= *[^\s])([^;=()/`]+)= *(\(\s*(?:\/\*\*[^*]*\*\/\s*)?)?$/d.exec(
      this.text.slice(0, start),
    );
    if (before === null || this.take(before[2] === undefined ? ';' : String.raw`\);`) === undefined) return false;
    this.at = before.indices![1]![0];
    return this.followPattern(path) && this.take('=') !== undefined;
  }

  /** Reads a variable or an object pattern that receives the value at a path. */
  private followPattern(path: Path): boolean {
    const variable = this.take(NAME);
    if (variable !== undefined) return this.declare(variable, path);
    if (this.take('\\{') === undefined || !(holdsRow(path) || this.use(path))) return false;
    while (this.take('\\}') === undefined) {
      const key = this.take(`${NAME}|${TEXT}`);
      if (key === undefined) return false;
      const inner = [...path, /^["']/.test(key) ? key.slice(1, -1) : key];
      if (!(this.take(':') === undefined ? this.declare(key, inner) : this.followPattern(inner))) return false;
      if (this.take(',|(?=\\})') === undefined) return false;
    }
    return true;
  }

  private declare(name: string, path: Path): boolean {
    if (!holdsRow(path)) return this.use(path);
    const position = this.at - name.length;
    if (this.variables.has(position)) return false;
    this.variables.set(position, { name, path });
    return true;
  }

  private use([field = '', column = '']: Path): boolean {
    if (!TABLES.includes(field)) return NO_CELLS.includes(field);
    this.columns.add(column);
    // A method sees the whole row.
    return !(column in Object.prototype) && this.take(String.raw`[(\x60)]*[(\x60]|\?\.\(`) === undefined;
  }

  /** Moves past white space and a match of a pattern, and returns the match. */
  private take(pattern: string): string | undefined {
    const expression = new RegExp(String.raw`\s*(${pattern})`, 'y');
    expression.lastIndex = this.at;
    const match = expression.exec(this.text);
    if (match !== null) this.at = expression.lastIndex;
    return match?.[1];
  }
}

function holdsRow(path: Path): boolean {
  return path.length === 0 || (path.length === 1 && TABLES.includes(path[0]!));
}
