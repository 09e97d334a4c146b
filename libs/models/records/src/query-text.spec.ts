import { RELEVANCE, relevanceOperandsIn } from './ordering';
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

it.each([
  ['relevance()', [RELEVANCE], {}],
  ['relevance(title:3,body:0.5),at:desc', [RELEVANCE, 'at'], { title: 3, body: 0.5 }],
  ['relevance, relevance( a.b : 2, x:y:0 )', ['relevance', RELEVANCE], { 'a.b': 2, 'x:y': 0 }],
])('the sort %j has relevance in its place', (text, names, weights) => {
  const sort = parseSort(text);
  expect([Object.keys(sort), relevanceOperandsIn(sort[RELEVANCE])]).toEqual([names, [weights]]);
});

it.each([
  'relevance(',
  'relevance(title)',
  'relevance(title:)',
  'relevance(:3)',
  'relevance(title:-1)',
  'relevance(title:3,)',
  'relevance({title:3})',
  'relevance():desc',
  'Relevance()',
])('the sort %j is not taken for a field', (text) => {
  expect(() => parseSort(text)).toThrow('write relevance()');
});

it('a sort that an object would change is refused', () => {
  expect(() => parseSort('a,a:desc')).toThrow('twice');
  expect(() => parseSort('relevance(),relevance()')).toThrow('twice');
  expect(() => parseSort('relevance(a:1,a:2)')).toThrow('twice');
  expect(() => parseSort('a,2030')).toThrow('must come first');
});
