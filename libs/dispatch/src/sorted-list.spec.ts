import { SortedList } from './sorted-list';

it('a sorted list agrees with a sorted array while its chunks split and vanish', () => {
  const list = new SortedList<number>((a, b) => a < b);
  const model = new Set<number>();
  const compare = (bound: number): void => {
    const sorted = [...model].sort((a, b) => a - b);
    const isBefore = (item: number): boolean => item < bound;
    const rest = sorted.filter((item) => !isBefore(item));
    expect([[...list], list.size, list.first]).toEqual([sorted, sorted.length, sorted[0]]);
    expect([list.firstAfter(isBefore), list.find((item) => !isBefore(item)), list.countAfter(isBefore)]).toEqual([
      rest[0],
      rest[0],
      rest.length,
    ]);
    expect(list.findLast(isBefore)).toBe(sorted.findLast(isBefore));
  };
  // The first pass adds every number below the prime, and the second deletes it.
  const prime = 5_003;
  for (let step = 0; step < 2 * prime; step++) {
    const item = (step * 1_237) % prime;
    if (!list.delete(item)) list.add(item);
    if (!model.delete(item)) model.add(item);
    if (step % 700 === 0) compare(item);
  }
  compare(0);
});
