import { partsOf } from './key-parts';

it('a key is split where it begins to differ from all other keys, and from the nearest', () => {
  const keys = ['shop/eu/orders/1041', 'shop/eu/orders/1042', 'shop/us/orders/7'];
  expect(keys.map((key) => partsOf(key, keys))).toEqual([
    ['shop/', 'eu/orders/', '1041'],
    ['shop/', 'eu/orders/', '1042'],
    ['shop/', '', 'us/orders/7'],
  ]);
});

it('a key without separators keeps whole characters before its difference', () => {
  const keys = [`${'😀'.repeat(20)}😁`, `${'😀'.repeat(20)}😂`];
  expect(partsOf(keys[0]!, keys)).toEqual(['😀'.repeat(12), '', `${'😀'.repeat(8)}😁`]);
});

it('a key that begins another key keeps its last level', () => {
  expect(partsOf('a/b/', ['a/b/', 'a/b/c'])).toEqual(['a/', '', 'b/']);
});
