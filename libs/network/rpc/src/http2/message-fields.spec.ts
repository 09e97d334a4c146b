import { isRequest } from './message-fields';

type Field = readonly [name: string, value: string];

const NORMAL: readonly Field[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/a.B/C'],
  ['te', 'trailers'],
  ['x-name', 'any text, ä too'],
];

it('accepts normal requests, and those of etcdctl 3.4 with a scheme in the authority', () => {
  expect(isRequest(NORMAL)).toBe(true);
  expect(isRequest([[':authority', 'http://127.0.0.1:2379'], ...NORMAL])).toBe(true);
});

it('rejects a request without method, scheme or path', () => {
  for (const missing of NORMAL.slice(0, 3)) expect(isRequest(NORMAL.filter((field) => field !== missing))).toBe(false);
});

it.each<[string, readonly Field[]]>([
  ['a repeated path', [[':path', '/'], ...NORMAL]],
  ['a pseudo-header field after others', [...NORMAL, [':authority', 'a']]],
  ['a pseudo-header field of responses', [[':status', '200'], ...NORMAL]],
  ['an upper-case name', [...NORMAL, ['Name', 'a']]],
  ['a name with a space', [...NORMAL, ['na me', 'a']]],
  ['no name', [...NORMAL, ['', 'a']]],
  ['a line break in a value', [...NORMAL, ['name', 'a\r\nb: c']]],
  ['a zero byte in a value', [...NORMAL, ['name', '\0']]],
  ['a field of HTTP/1.1 connections', [...NORMAL, ['transfer-encoding', 'chunked']]],
  ['a transfer coding', [...NORMAL, ['te', 'gzip']]],
])('rejects %s', (_, fields) => expect(isRequest(fields)).toBe(false));
