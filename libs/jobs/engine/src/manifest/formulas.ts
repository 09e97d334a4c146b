// A spreadsheet runs a field of CSV that begins like a formula. A leading apostrophe prevents that. Source: OWASP, "CSV Injection".
// A formula that has apostrophes already gets one more, so that a reader can always undo the escape.

/** First characters with which a spreadsheet begins a formula, also in their full-width forms, after any apostrophes. */
const FORMULA = /^'*(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;
/** Text that a spreadsheet reads as a number. CSV input has only text, and its negative numbers must pass unchanged. */
const NEGATIVE_NUMBER = /^'*-\d+([.,]\d+)?(e[+-]?\d+)?$/i;

/** Puts an apostrophe before text that a spreadsheet would run as a formula. */
export function escapeFormula(text: string): string {
  return isFormula(text) ? `'${text}` : text;
}

/** Returns the text of which `escapeFormula` has made a field. */
export function unescapeFormula(field: string): string {
  return field.startsWith("'") && isFormula(field) ? field.slice(1) : field;
}

function isFormula(text: string): boolean {
  return FORMULA.test(text) && !NEGATIVE_NUMBER.test(text);
}
