import { durationText, parseDuration, parseSize, sizeText } from './units';

it.each(Object.entries({ '0s': 0, '500ms': 500, '10m': 600_000, '1d1h30s': 90_030_000 }))(
  'the duration %s has %d ms',
  (text, ms) => expect([parseDuration(text), durationText(ms)]).toEqual([ms, text]),
);

it.each(Object.entries({ '0 B': 0, '1.5 KiB': 1_536, '32 MiB': 32 << 20 }))('the size %s has %d bytes', (text, bytes) =>
  expect([parseSize(text), sizeText(bytes)]).toEqual([bytes, text]),
);

it('a size may have a decimal unit', () => expect(parseSize('32MB')).toBe(32e6));

it.each(['', '10', '-1s', '1s5', '1 week', '1MB', '999999999999d'])('"%s" is not a duration', (text) =>
  expect(() => parseDuration(text)).toThrow('expected a duration'),
);
