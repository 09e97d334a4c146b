import { createHash } from 'node:crypto';
import { foldText } from './letter-case';

// Stored index entries depend on these pairs. If a version of Node changes one, mend `foldText`, and keep the checksum.
it('the pairs of letters are those of format 3', () => {
  const pairs = Array.from({ length: 0x110000 }, (_, code) => String.fromCodePoint(code))
    .filter((letter) => foldText(letter) !== letter)
    .map((letter) => letter + foldText(letter));
  expect(createHash('sha256').update(pairs.join()).digest('hex')).toBe(
    'a0674cdd8ab9324f85833b1ba8b409cb154ff482af0721b421a355a88172cffd',
  );
});

it('a sigma folds in the same way at any position in a word', () => {
  expect(['ΟΔΟΣ', 'οδος', 'ΟΔΟΣΑ'].map(foldText)).toEqual(['οδοσ', 'οδοσ', 'οδοσα']);
});
