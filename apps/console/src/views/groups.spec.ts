import { groupsByError, groupsOf, patternOf } from './groups';

it('the largest group comes first, counts all its items and keeps the first', () => {
  expect(groupsOf(['b1', 'a1', 'a2', 'a3'], (item) => item.charAt(0), 2)).toEqual([
    { name: 'a', count: 3, examples: ['a1', 'a2'] },
    { name: 'b', count: 1, examples: ['b1'] },
  ]);
});

it('errors that differ in many ids form one group, and a few status codes stay apart', () => {
  const orders = Array.from({ length: 6 }, (_, at) => `bad order A-${at} of "${'x'.repeat(at)}"`);
  const groups = groupsByError([...orders, 'HTTP 404', 'HTTP 500', 'HTTP 500'], (it) => [it, patternOf(it)], 1);
  expect(groups.map(({ count, name }) => [count, name])).toEqual([
    [6, 'bad order … of …'],
    [2, 'HTTP 500'],
    [1, 'HTTP 404'],
  ]);
});
