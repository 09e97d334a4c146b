import { TestMaster } from '../../testing/test-master';

function submitMany(master: TestMaster, name: string, count: number, maps: number): TestMaster {
  for (let job = 0; job < count; job++) master.pass(1).submit(maps, { job: `${name}${job}` });
  return master;
}

/** Finishes tasks until a job has ended, and returns their number. Gives up after 1,000 tasks. */
function tasksUntilEnd(master: TestMaster, job: string, beforeEach?: (task: number) => void): number {
  let task = 0;
  for (; task < 1_000 && master.view(job)?.outcome === undefined; task++) {
    beforeEach?.(task);
    master.finish();
  }
  return task;
}

describe.each([1, 8])('on %i slots', (slots) => {
  it.each([30, 3_000])('%i equal jobs end at a steady rate, also under the next master', (count) => {
    const first = submitMany(new TestMaster(), 'j', count, 1);
    for (const master of [first.successor(), first]) {
      master.register('a', { slots });
      while (master.seen('assign-map').length < 24) master.finish();
      expect(master.seen('ended').length).toBeGreaterThanOrEqual(20 - slots);
      expect(master.view('j0')?.outcome).toEqual({ kind: 'succeeded' });
    }
  });

  it('a small job passes twenty large jobs', () => {
    const master = submitMany(new TestMaster().register('a', { slots }), 'large', 20, 100).submit(2);
    expect(tasksUntilEnd(master, 'j')).toBeLessThanOrEqual(12 + 2 * slots);
  });

  it.each(['the same', 'another'])('a large job ends while %s user keeps submitting small jobs', (owner) => {
    const master = new TestMaster().register('a', { slots }).submit(50, { owner: 'the same' });
    const submitTwo = (task: number): void => {
      for (const job of [`a${task}`, `b${task}`]) master.submit(1, { job, owner, partitions: 0 });
    };
    expect(tasksUntilEnd(master, 'j', submitTwo)).toBeLessThanOrEqual(5 * 51);
  });
});

it('jobs whose tasks all run keep no other job from a free slot', () => {
  expect(submitMany(new TestMaster(), 'j', 20, 1).register('a', { slots: 16 }).open.size).toBe(16);
});
