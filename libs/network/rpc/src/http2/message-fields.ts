type Field = readonly [name: string, value: string];

/** Pattern of a valid header name: only token characters (RFC 9110 §5.6.2), in lower case (RFC 9113 §8.2.1). */
const NAME = /^[!#$%&'*+.^_`|~0-9a-z-]+$/;
/** Pattern for valid header values: tab is the only control character allowed (RFC 9110 §5.5). */
const VALUE = /^[^\0-\x08\x0a-\x1f\x7f]*$/;
/**
 * Pseudo-header fields of a request, with their allowed values. Each may occur once, before all regular fields (RFC 9113 §8.3).
 * `:authority` may have any value, because etcdctl 3.4 includes a URL scheme in it.
 */
const PSEUDO = new Map([
  [':method', /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/],
  [':scheme', /^[A-Za-z][A-Za-z0-9+.-]*$/],
  [':path', /^\/[!-~\x80-\xff]*$/],
  [':authority', VALUE],
]);
const REQUIRED = [':method', ':scheme', ':path'];
/** Connection-specific HTTP/1.1 headers, which HTTP/2 forbids (RFC 9113 §8.2.2). */
const OF_CONNECTION = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);

/** Reports whether the header fields form a valid request (RFC 9113 §8.1.1). */
export function isRequest(fields: readonly Field[]): boolean {
  const first = fields.findIndex(([name]) => !name.startsWith(':'));
  const pseudo = first < 0 ? fields : fields.slice(0, first);
  const names = new Set(pseudo.map(([name]) => name));
  return (
    REQUIRED.every((name) => names.has(name)) &&
    names.size === pseudo.length &&
    pseudo.every(([name, value]) => PSEUDO.get(name)?.test(value) === true) &&
    (first < 0 || areTrailers(fields.slice(first)))
  );
}

/** Reports whether response headers are well-formed (RFC 9113 §8.3.2). Rejects status 101, which HTTP/2 forbids (§8.6). */
export function isResponse([first, ...others]: readonly Field[]): boolean {
  return first?.[0] === ':status' && /^[1-9]\d\d$/.test(first[1]) && first[1] !== '101' && areTrailers(others);
}

/**
 * Reports whether all fields are valid regular HTTP/2 fields, as trailers must be. Pseudo-header fields and connection-specific fields fail
 * this check.
 */
export function areTrailers(fields: readonly Field[]): boolean {
  return fields.every(
    ([name, value]) =>
      NAME.test(name) && VALUE.test(value) && !OF_CONNECTION.has(name) && (name !== 'te' || value === 'trailers'),
  );
}
