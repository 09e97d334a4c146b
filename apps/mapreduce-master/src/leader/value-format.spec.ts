import { paramTexts } from '@synod/engine';
import { FORMATS } from '@synod/runtime';
import { type BenchMaster, MasterBench } from '../testing/master-bench';

const user = { name: 'job.ts', bundle: Buffer.from('code') };

let bench: MasterBench;
let master: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  master = await bench.addMaster('master1');
});
afterEach(() => bench.close());

it.each([
  [true, FORMATS.shuffledValues],
  [false, undefined],
])('a job keeps the format of values with which it was accepted (finalized: %s)', async (isFinalized, format) => {
  const supports = jest.spyOn(bench.store, 'supports').mockResolvedValue(isFinalized);
  await master.submit({ user, settings: JSON.stringify({ valueFormat: FORMATS.shuffledValues }) });
  supports.mockResolvedValue(true);
  const worker = await bench.addWorker('w1');
  await bench.time.settle();
  const [task] = worker.running.values();
  expect((JSON.parse(task!.program!.settings) as { valueFormat?: number }).valueFormat).toBe(format);
});

it('a parameter with a Date is refused until the upgrade is finalized', async () => {
  const settings = JSON.stringify({ params: paramTexts({ range: {} }, { range: { from: new Date(0) } }) });
  const supports = jest.spyOn(bench.store, 'supports').mockResolvedValue(false);
  await expect(master.submit({ user, settings })).rejects.toMatchObject({ kind: 'failed-precondition' });
  supports.mockResolvedValue(true);
  await expect(master.submit({ user, settings })).resolves.not.toBe('');
});
