import { redacted, secretsIn } from './redaction';

it.each([
  ['cannot reach postgres://ann:planted@db/shop', 'cannot reach postgres://(hidden)@db/shop'],
  ['GET /?api_key=planted&page=2', 'GET /?api_key=(hidden)&page=2'],
  ['PASSWORD="planted too" next', 'PASSWORD=(hidden) next'],
  ['header Bearer planted.planted failed', 'header Bearer (hidden) failed'],
  ['got eyJplanted.planted.planted here', 'got (hidden) here'],
  ['{"user":"ann","accessToken":"plan\\"ted","n":1}', '{"user":"ann","accessToken":"(hidden)","n":1}'],
  ['a -----BEGIN EC PRIVATE KEY-----\nplanted\n-----END EC PRIVATE KEY----- b', 'a (hidden) b'],
  ['cut off: -----BEGIN PRIVATE KEY-----\nplanted…', 'cut off: (hidden)'],
  ["{ user: 'ann', password: 'planted' }", "{ user: 'ann', password: (hidden) }"],
  ['password: planted\nuser: ann', 'password: (hidden)\nuser: ann'],
  ['AWS_SECRET_ACCESS_KEY=planted SECRET_KEY=planted', 'AWS_SECRET_ACCESS_KEY=(hidden) SECRET_KEY=(hidden)'],
  ['the token has expired: log in again', 'the token has expired: log in again'],
])('%j becomes %j', (text, expected) => {
  expect(redacted({ lines: [text] }, [])).toEqual({ lines: [expected] });
});

it('JSON inside a line of JSON loses its secrets', () => {
  const line = JSON.stringify({ error: JSON.stringify({ password: 'planted' }) });
  expect(redacted(line, [])).not.toContain('planted');
});

it('fields with secret names and known values are hidden, also in their escaped form', () => {
  const secrets = secretsIn({ DB_PASSWORD: 'plan"ted', HOME: '/home/ann', EMPTY_TOKEN: '' });
  const data = { token: 'x', tokenTtl: 5, lines: ['plan"ted in /home/ann', JSON.stringify('plan"ted')] };
  expect(redacted(data, secrets)).toEqual({
    token: '(hidden)',
    tokenTtl: 5,
    lines: ['(hidden) in /home/ann', '"(hidden)"'],
  });
});
