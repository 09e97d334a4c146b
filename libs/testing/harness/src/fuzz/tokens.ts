// Pieces of text that the fuzzer inserts into samples of a format.

const NUMBERS = ['0', '-0', '-1', '0.1', '1e999', '1e-999', '4294967296', '9007199254740993', '9'.repeat(400)];
/** Names that every JavaScript object has. */
const INHERITED = ['__proto__', 'constructor', 'toString'];
const COMMON = [...NUMBERS, ...INHERITED, ...'"\\, \t\r\n\0\ufeff\u2028é😀'];

export const JSON_TOKENS: readonly string[] = [
  ...COMMON,
  ...['{', '}', '[', ']', ':', '{}', '[]', '[null]', '""', 'null', 'true', '\\ud800', '\\u0000', '$'],
  ...INHERITED.flatMap((name) => [`"${name}"`, `{"${name}":null}`, `"${name}":{},`]),
];

export const CSV_TOKENS: readonly string[] = [
  ...COMMON,
  ...";|#'`",
  '""',
  '\\"',
  ',"',
  '",',
  '\r\n',
  '"\n"',
  'sep=;\n',
];
