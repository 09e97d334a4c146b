import type { ConditionalWrite } from '@synod/messages';
import { following, withoutOrphans } from './successors';

const writeOf = (name: string): ConditionalWrite => ({
  kind: 'conditional',
  key: Buffer.from(name),
  checks: [],
  writes: [],
});

it('a successor travels only directly behind its predecessor', () => {
  const [first, other] = [writeOf('first'), writeOf('other')];
  const second = following(first, writeOf('second'));
  const third = following(second, writeOf('third'));
  expect(withoutOrphans([other, first, second, third])).toEqual([other, first, second, third]);
  expect(withoutOrphans([first, third, other])).toEqual([first, other]);
  expect(withoutOrphans([other, second, third])).toEqual([other]);
  expect(withoutOrphans([second, third])).toEqual([]);
});
