// `Number` and `JSON.parse` change some values without a word. These functions notice that.

const DECIMAL = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
/** Strings, names with their colon, braces and numbers of valid JSON. */
export const JSON_TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:\s*)?|[{}]|-?\d[\d.eE+-]*/g;

export function isDecimal(text: string): boolean {
  return DECIMAL.test(text);
}

/** Reports whether a number gives back all digits of a decimal text. */
export function fitsNumber(text: string): boolean {
  const number = Number(text);
  if (!Number.isFinite(number)) return false;
  const { digits, exponent } = significandOf(text);
  const isSame = (printed: string): boolean => {
    const other = significandOf(printed);
    return other.digits === digits && other.exponent === exponent;
  };
  if (isSame(String(number))) return true;
  // C prints the double 0.1 as 0.10000000000000001. A long integer may be an id, which must print as it was written.
  if (!/[.e]/i.test(text) || digits.length > 100) return false;
  if (isSame(number.toPrecision(digits.length))) return true;
  // If a double lies exactly between two texts, JavaScript prints the higher one, and C the even one.
  return /[2468]$/.test(digits) && significandOf(number.toPrecision(100)).digits === `${digits}5`;
}

/** Returns the digits of a decimal text without the zeros around them, and the power of ten of the last digit. */
function significandOf(text: string): { digits: string; exponent: number } {
  const [, whole = '', fraction = '', power = '0'] = DECIMAL.exec(text) ?? [];
  const padded = (whole + fraction).replace(/^0+/, '');
  let end = padded.length;
  while (padded[end - 1] === '0') end--;
  const exponent = end === 0 ? 0 : Number(power) - fraction.length + padded.length - end;
  return { digits: padded.slice(0, end), exponent };
}

/**
 * Describes the first part of valid JSON that `JSON.parse` loses; undefined if it loses nothing.
 * @param keeps reports whether the caller's parser keeps a number
 */
export function lossIn(json: string, keeps: (token: string) => boolean = fitsNumber): string | undefined {
  const open: Set<string>[] = [];
  for (const [token, text, colon] of json.matchAll(JSON_TOKENS)) {
    if (token === '{') open.push(new Set());
    else if (token === '}') open.pop();
    else if (text === undefined) {
      if (String(Number(token)) !== token && !keeps(token)) return `the number ${token} would become ${Number(token)}`;
    } else if (colon !== undefined) {
      const name = text.includes('\\') ? (JSON.parse(text) as string) : text.slice(1, -1);
      if (open.at(-1)?.has(name) === true) return `the field ${text} occurs twice`;
      open.at(-1)?.add(name);
    }
  }
  return undefined;
}
