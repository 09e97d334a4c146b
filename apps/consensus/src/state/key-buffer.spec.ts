import { STORE_KEY_BYTES_MAX } from '@synod/runtime';
import { KeyBuffer } from './key-buffer';

it('a key contains no bytes of earlier keys, and is never cut off', () => {
  const keys = new KeyBuffer(Buffer.from('p'));
  for (const key of ['long', 'a', 'b', '', 'x'.repeat(STORE_KEY_BYTES_MAX - 1), 'y'.repeat(STORE_KEY_BYTES_MAX)]) {
    expect(keys.withKey(Buffer.from(key)).toString()).toBe(`p${key}`);
  }
});

it('the key of a version has the layout of existing data folders', () => {
  const key = new KeyBuffer(Buffer.of(0xff)).withPlace({ revision: 0x0102_0304_0506_0708n, sub: 9 });
  expect(key.toString('hex')).toBe('ff010203040506070800000009');
});
