import { TestMaster } from '../../testing/test-master';
import { absentColumnsCounter } from './absent-columns';

function lacking(input: string, ...columns: string[]): { counters: Record<string, number> } {
  return { counters: { [absentColumnsCounter(input, columns)]: 1 } };
}

it('a column that all maps of an input lack fails the job before any reduce', () => {
  const master = new TestMaster().register('a').submit(3);
  master.finish(lacking('orders', 'tip', 'refnud')).finish(lacking('users'));
  expect(master.view()?.outcome).toBeUndefined();
  expect(master.finish(lacking('orders', 'refnud')).view()).toMatchObject({
    outcome: { kind: 'failed', cause: 'input', reason: expect.stringContaining('the column "refnud"') as string },
    reduceStarts: [],
  });
});

it('a column that one map has seen is enough, also for the next master', () => {
  const master = new TestMaster().register('a').submit(2, { partitions: 0 }).finish(lacking('', 'tip'));
  const next = master.successor().register('a').finishAll(lacking('', 'refund'));
  expect(next.view()?.outcome).toMatchObject({ kind: 'succeeded' });
});

it('the reports are not shown, and do not count against the limit of counters', () => {
  const master = new TestMaster().register('a').submit(200, { partitions: 0 });
  for (let task = 0; task < 200; task++) master.finish(lacking('', `column${task}`));
  expect(master.view()?.outcome).toMatchObject({ kind: 'succeeded' });
  expect(master.view()?.counters).toEqual({});
});
