import { parseSort } from './query-text';

it('a sort keeps the order of its fields, and a direction allows any name', () => {
  expect(Object.entries(parseSort('status, a.b:desc,first name:asc,x:y:desc,__proto__'))).toEqual([
    ['status', 'asc'],
    ['a.b', 'desc'],
    ['first name', 'asc'],
    ['x:y', 'desc'],
    ['__proto__', 'asc'],
  ]);
});

it.each(['', 'a,', ':desc', '-at', 'at desc', 'at:down', 'at=desc', '{"at":-1}'])('the sort %j is refused', (text) => {
  expect(() => parseSort(text)).toThrow('write the fields as in');
});

it('a sort that an object would change is refused', () => {
  expect(() => parseSort('a,a:desc')).toThrow('twice');
  expect(() => parseSort('a,2030')).toThrow('must come first');
});
