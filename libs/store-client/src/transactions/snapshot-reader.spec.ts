import { SynodError, tooLarge } from '@synod/runtime';
import { readInParts } from './snapshot-reader';

const KEYS = [...'abcde'].map((key) => Buffer.from(key));

it('a read that is too large is repeated in parts, and keeps the order of its keys', async () => {
  const read = async (keys: readonly Buffer[]) => {
    if (keys.length > 2) throw tooLarge('too many');
    return keys.map(String);
  };
  expect(await readInParts(KEYS, read)).toEqual([...'abcde']);
});

it('a read with any other mistake is sent once', async () => {
  const error = new SynodError('invalid-argument', 'keys[0] is empty');
  const read = jest.fn(() => Promise.reject(error));
  await expect(readInParts(KEYS, read)).rejects.toBe(error);
  expect(read).toHaveBeenCalledTimes(1);
});
