import { QueueKeys } from './layout';
import { decodeSettings, encodeSettings, restricts } from './settings';

// Stores hold these keys and values, so the samples never change.
it('format 1 of queues has these settings, starts and results', () => {
  const sample =
    '{"format":1,"paused":false,"concurrency":2,"rate":{"max":3,"perMs":4},"perKey":{"concurrency":1},"deadLetterTtlMs":5}';
  expect(decodeSettings(sample)).toMatchObject({ concurrency: 2, rate: { max: 3, perMs: 4 } });
  expect(encodeSettings(decodeSettings(sample))).toBe(sample);
  const keys = new QueueKeys('q');
  expect([keys.settings, keys.start('t', 'u{a}'), keys.result('a')].join(' ').replaceAll(keys.prefix, '')).toBe(
    'settings starts/t/u{a} results/{ia}',
  );
});

it.each([
  'hello',
  '{"format":2,"paused":false}',
  '{"format":1,"paused":false,"rate":null}',
  '{"format":1,"paused":false,"perKey":null}',
  '{"format":1,"paused":false,"concurrency":"2"}',
])('unreadable settings pause their queue (%#)', (value) => expect(decodeSettings(value)).toEqual({ paused: true }));

it('a pause and each limit restrict a queue, but a time to live for dead letters does not', () => {
  const none = decodeSettings(undefined);
  for (const limit of [
    { paused: true },
    { concurrency: 1 },
    { rate: { max: 1, perMs: 1 } },
    { perKey: { concurrency: 1 } },
  ])
    expect(restricts({ ...none, ...limit })).toBe(true);
  expect(restricts({ ...none, deadLetterTtlMs: 1 })).toBe(false);
});
