import { scanKeys } from '../state/key-scan';
import { ClusterBench } from '../testing/cluster-bench';
import { PREFIX, put, remove, txn } from '../testing/state-bench';

it('the first read of a much used lock is short, also after the state was loaded again', async () => {
  const bench = new ClusterBench();
  await bench.lead('n1');
  const { host, store, group } = bench.member('n1');
  const rowsRead = (): number =>
    [
      ...scanKeys(
        host.machine.keySpace,
        store,
        { start: Buffer.from('lock/'), end: undefined },
        host.revision,
        host.revision,
      ),
    ].length;
  for (let round = 0; round < 30; round++) {
    const holders = Array.from({ length: 100 }, (_, at) => put(`lock/${at}-${round}`, ''));
    await bench.time.until(host.txn(txn([], holders), 'client'));
  }
  await bench.time.until(host.deleteRange(remove('lock/', 'lock0'), 'client'));
  await bench.time.advance(1_000);
  expect(rowsRead()).toBeLessThan(30);

  host.machine.load(PREFIX);
  group.tasks.reloaded();
  await bench.time.advance(1_000);
  expect(rowsRead()).toBeLessThan(30);
});
