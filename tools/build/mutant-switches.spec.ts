import { runInNewContext } from 'node:vm';
import { withSwitches } from './mutant-switches.mjs';

const SOURCE = `
const LIMIT = 10;
const twice = (n) => n * 2;
class Counter {
  sum = 0;
  add(numbers) {
    const small = numbers.filter((n) => n < LIMIT);
    for (const n of small) this.sum += twice(n);
  }
}
const counter = new Counter();
counter.add([1, 5, 10, 20]);
counter.sum;`;

const PATCHES = [
  { name: 'constant', find: 'const LIMIT = 10;', replace: 'const LIMIT = 100;' },
  { name: 'expression', find: 'n * 2', replace: 'n * 3' },
  { name: 'field', find: 'sum = 0', replace: 'sum = 1' },
  { name: 'callback', find: 'n < LIMIT', replace: 'n <= LIMIT' },
  { name: 'statement', find: 'add(numbers) {', replace: 'add(numbers) { numbers.shift();' },
];

const resultWith = (plantedMutant?: string): unknown =>
  runInNewContext(withSwitches(SOURCE, PATCHES), { plantedMutant });

it('changes nothing while no switch is on', () => {
  expect(resultWith()).toBe(12);
});

it.each(PATCHES)('a switch has the effect of its patch alone: $name', ({ name, find, replace }) => {
  expect(resultWith(name)).toBe(runInNewContext(SOURCE.replace(find, replace)));
  expect(resultWith(name)).not.toBe(resultWith());
});

it.each([
  ['absent', 'occurs 0 times'],
  ['LIMIT', 'occurs 2 times'],
  ['class Counter', 'within one function body'],
])('refuses a patch of "%s"', (find, complaint) => {
  expect(() => withSwitches(SOURCE, [{ name: 'wrong', find, replace: '' }])).toThrow(complaint);
});
