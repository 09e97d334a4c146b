import { keyName, keyText } from './key-text';

it.each([
  [Buffer.from('城市/"a"\n'), String.raw`key "城市/\"a\"\n"`],
  [Buffer.of(0x61, 0xff), String.raw`key "a\xff"`],
  [Buffer.from('😀'.repeat(65)), `key "${'😀'.repeat(64)}…"`],
])('a message names a key by its text, or by its bytes if it is no text (%#)', (key, name) => {
  expect(keyName(keyText(key))).toBe(name);
});
