import { groupsOf } from './groups';

it('the largest group comes first, counts all its items and keeps the first', () => {
  expect(groupsOf(['b1', 'a1', 'a2', 'a3'], (item) => item.charAt(0), 2)).toEqual([
    { name: 'a', count: 3, examples: ['a1', 'a2'] },
    { name: 'b', count: 1, examples: ['b1'] },
  ]);
});
