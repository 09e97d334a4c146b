const [QUOTE, BACKSLASH, COMMA, BRACE, BRACKET] = Buffer.from('"\\,{[');

/** Numbers that decide how much memory a JSON text needs once it is parsed. */
export interface JsonSize {
  /** Number of objects and arrays. */
  readonly containers: number;
  readonly commas: number;
}

/** Measures a JSON text without building any of its values. The text need not be valid. */
export function jsonSizeOf(text: string): JsonSize {
  let [containers, commas, isInString] = [0, 0, false];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) isInString = !isInString;
    else if (code === BACKSLASH) at++;
    else if (isInString) continue;
    else if (code === COMMA) commas++;
    else if (code === BRACE || code === BRACKET) containers++;
  }
  return { containers, commas };
}
