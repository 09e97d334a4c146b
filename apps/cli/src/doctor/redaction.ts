const HIDDEN = '(hidden)';
const SECRET_WORD = '(?:password|passwd|secret|token|credentials?|authorization|(?:api|access|secret|private)[_-]?key)';
const SECRET_NAME = new RegExp(`${SECRET_WORD}$`, 'i');
/**
 * Minimum length of a known secret that is redacted wherever it appears. A shorter secret would also match ordinary text, which would make
 * the secret guessable and the report unreadable.
 */
const SECRET_LENGTH_MIN = 6;

/** Patterns that match secrets in a text. Redaction keeps the first capture group and hides the rest of the match. */
const SECRET_FORMS = [
  /()-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g,
  /(:\/\/)[^/@\s]+(?=@)/g,
  /(\b(?:Bearer|Basic) )[\w.~+/=-]{8,}/g,
  /()\beyJ[\w-]+\.[\w-]+\.[\w-]*/g,
  new RegExp(String.raw`(${SECRET_WORD}\\*"\s*:\s*\\*")(?:\\\\|\\"(?![,}])|[^"])*`, 'gi'),
  new RegExp(String.raw`(${SECRET_WORD}=)(?:"[^"]*"|'[^']*'|[^\s&]+)`, 'gi'),
  // Node prints objects in the first form, and YAML has the second.
  new RegExp(String.raw`(${SECRET_WORD}: )(?:'[^']*'|"[^"]*"|[^\s"]+(?=$|\n|\\n))`, 'gi'),
];

/**
 * Returns a copy of JSON data without secrets. Nodes keep their own secrets out of logs and settings. This second filter also covers
 * texts that users wrote, such as a name or a path.
 * @param secrets texts that must not appear anywhere
 */
export function redacted<T>(data: T, secrets: readonly string[]): T {
  const known = secrets
    .filter(({ length }) => length >= SECRET_LENGTH_MIN)
    // A line of a log file is JSON itself, and has the escaped form.
    .flatMap((secret) => [JSON.stringify(secret).slice(1, -1), secret]);
  const json = JSON.stringify(data, (name, value: unknown) => {
    if (typeof value !== 'string') return value;
    if (SECRET_NAME.test(name)) return HIDDEN;
    const text = known.reduce((rest, secret) => rest.replaceAll(secret, HIDDEN), value);
    return SECRET_FORMS.reduce((rest, form) => rest.replaceAll(form, `$1${HIDDEN}`), text);
  });
  return JSON.parse(json) as T;
}

/** Returns the values of the environment variables whose names suggest a secret. */
export function secretsIn(env: NodeJS.ProcessEnv): string[] {
  return Object.entries(env).flatMap(([name, value]) => (SECRET_NAME.test(name) && value !== undefined ? value : []));
}
