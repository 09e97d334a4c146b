import { Timeline } from './timeline';

it('a timeline agrees with a sorted array while entries come and go, and the counted time moves both ways', () => {
  const prime = 5_003;
  const entries = Array.from({ length: prime }, (_, at) => ({ atMs: at >> 2, key: '\0az\xff'.charAt(at % 4) }));
  const timeline = new Timeline<(typeof entries)[number]>();
  const model = new Set<(typeof entries)[number]>();
  const compare = (boundMs: number): void => {
    const sorted = entries.filter((entry) => model.has(entry));
    const later = sorted.filter(({ atMs }) => atMs > boundMs);
    expect([[...timeline.values()], timeline.size, timeline.first]).toEqual([sorted, sorted.length, sorted[0]]);
    expect([timeline.timeAfter(boundMs), timeline.countAfter(boundMs)]).toEqual([
      later[0]?.atMs ?? Infinity,
      later.length,
    ]);
  };
  // The first pass adds every entry, and the second deletes it.
  for (let step = 0; step < 2 * prime; step++) {
    const entry = entries[(step * 1_237) % prime]!;
    timeline.delete(entry);
    if (!model.delete(entry)) {
      timeline.add(entry);
      model.add(entry);
    }
    if (step % 350 === 0) compare(entry.atMs);
  }
  compare(-Infinity);
});
