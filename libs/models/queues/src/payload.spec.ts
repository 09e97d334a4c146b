import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isTagged, jsonOfPayload, jsonOfValue, payloadOfJson, payloadOfValue, valueOfPayload } from './payload';

const TIME = '2030-01-31T12:00:00.000Z';
/** Frozen sample: two payloads of format 1, and one of format 2. */
const FROZEN = readFileSync(join(__dirname, '../testdata/payloads.txt'), 'utf8').trimEnd().split('\n');
const VALUES = [
  { to: '杭州', at: TIME },
  { filter: { $date: TIME }, $$bigint: '12' },
  { at: new Date(TIME), n: -9007199254740993n, b: [Uint8Array.of(1, 2), Buffer.of(3)], $date: 1 },
];

it('stored payloads keep their meaning, also where plain JSON looks like a tag', () => {
  expect(FROZEN.map(valueOfPayload)).toEqual(VALUES);
  expect(VALUES.map((value) => payloadOfValue(value, 'the message'))).toEqual(FROZEN);
});

it('release 0.5.0 reads a payload without tags, and fails on any other', () => {
  for (const value of [VALUES[0], VALUES[1], -0, '2:', '"$date":', { '"$date': '$date' }]) {
    const payload = payloadOfValue(value, 'the message');
    expect([isTagged(payload), JSON.parse(payload)]).toEqual([false, value]);
  }
  for (const value of [VALUES[2], 1n]) expect(() => void JSON.parse(payloadOfValue(value, 'it'))).toThrow('JSON');
});

it('the JSON of a payload has the tags and escapes of a record, and leads back to the payload', () => {
  const texts = FROZEN.map(jsonOfPayload);
  expect(texts[1]).toBe(`{"filter":{"$$date":"${TIME}"},"$$$bigint":"12"}`);
  expect(texts).toEqual(VALUES.map(jsonOfValue));
  expect(texts.map((text) => payloadOfJson(text, 'data'))).toEqual(FROZEN);
});

it('JSON of another language keeps its numbers, however it spells a tag', () => {
  const payload = payloadOfJson('[1.0, {"\\u0024date" : "2030-01-31T20:00+08:00[Asia/Shanghai]"}]', 'data');
  expect(jsonOfPayload(payload)).toBe(`[1.0, {"$date":"${TIME}"}]`);
  expect(valueOfPayload(payloadOfJson('{"\\u0024bigint":"7"}', 'data'))).toBe(7n);
  expect(jsonOfPayload('{"\\u0024date":1.0}')).toBe('{"$$date":1.0}');
});

it.each([
  ['1,"other":2', 'data is not JSON'],
  ['{"$date":"soon"}', 'is no valid $date'],
  ['{"$bigint":"1","more":2}', 'is no valid $bigint'],
  ['{"a":1,"a":2}', 'occurs twice'],
  ['9007199254740993', 'write it as in {"$bigint"'],
])('the text %s is refused', (text, problem) => {
  expect(() => payloadOfJson(text, 'data')).toThrow(problem);
});

it('a message with the most levels keeps its tags when it is shown within its description', () => {
  const json = `${'['.repeat(100)}{"$date":"${TIME}"},{"$bigint":"1"}${']'.repeat(100)}`;
  expect(jsonOfValue({ data: valueOfPayload(payloadOfJson(json, 'data')) })).toBe(`{"data":${json}}`);
  expect(() => payloadOfJson(`[${json}]`, 'data')).toThrow('over 100 levels');
});

it('a message whose parts are shared is refused before its text is built', () => {
  let data: unknown = 'a'.repeat(1_000);
  for (let level = 0; level < 60; level++) data = [data, data];
  expect(() => payloadOfValue(data, 'the message')).toThrow('is too large');
});

it('an old payload with more levels than a record can still be shown', () => {
  const deep = (name: string): string => `${'['.repeat(50_000)}{"${name}":1}${']'.repeat(50_000)}`;
  expect(jsonOfValue(valueOfPayload(deep('$date')))).toBe(deep('$$date'));
});
