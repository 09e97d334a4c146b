// Earlier runs cannot show that a function sets a variable after its insert, or what it does on a rare path. Its source text can.
// The patterns here only allow: a text that they do not understand takes no shortcut.

/** Shortcuts that a function would not notice. */
export interface Allowed {
  readonly earlyReads: boolean;
  readonly guesses: boolean;
}

const ONLY_PARAMETER = /^[\w$\s]*\(\s*(\w+)\s*\)|^(?:async\s+)?(\w+)\s*=>/;
/** End of the text before `.insert`, if the call is a whole statement, or the whole body of an arrow function. */
const BEFORE_INSERT = /(?:^(?: ?=>)?(?: ?await)?|[;{}] ?(?:await|return|return await)) ?[\w$.#]+ ?\.in\(\w+\) ?$/;

export function allowedBy(source: string): Allowed {
  const head = ONLY_PARAMETER.exec(source);
  if (head === null) return { earlyReads: false, guesses: false };
  const tx = head[1] ?? head[2];
  const body = source
    .slice(head[0].length)
    .replace(/^[ \t]*\/\/.*/gm, '')
    .replace(/\s+/g, ' ');
  const hasOnly = (uses: string): boolean =>
    !new RegExp(`\\b(${tx}|arguments)\\b`).test(body.replace(new RegExp(uses, 'g'), ' '));
  return {
    earlyReads: hasOnly(`\\b${tx} ?\\.(?!timestamp)|\\.in\\(${tx}\\)`),
    guesses: hasOnly(`\\b${tx} ?\\.|\\.in\\(${tx}\\) ?\\.`) && endsWithFirstInsert(body),
  };
}

function endsWithFirstInsert(body: string): boolean {
  const call = /\.insert(?:Many)?\b/.exec(body);
  if (call === null || !BEFORE_INSERT.test(body.slice(0, call.index))) return false;
  let at = call.index + call[0].length;
  let depth = 0;
  do {
    if (body[at] === '(') depth++;
    if (body[at] === ')') depth--;
  } while (++at < body.length && depth > 0);
  return depth === 0 && /^[ ;]*\}?$/.test(body.slice(at));
}
