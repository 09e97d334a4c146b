import { ClusterBench } from '../testing/cluster-bench';
import { put, remove } from '../testing/state-bench';
import { LiveBytes } from './live-bytes';

it('the live bytes follow puts, leases, deletions and compactions exactly, also during a count', async () => {
  const bench = new ClusterBench();
  await bench.lead('n1');
  const { host, time } = bench;
  const counters: LiveBytes[] = [];
  const startCount = (): void => {
    counters.push(new LiveBytes(host.machine.keySpaces, bench.member('n1').store, time));
    counters.at(-1)?.recount();
  };
  const agreedBytes = async (): Promise<number> => {
    startCount();
    await time.advance(1_000);
    const values = new Set(counters.map(({ value }) => value));
    expect([values.size, counters.every(({ isCounted }) => isCounted)]).toEqual([1, true]);
    return [...values][0]!;
  };

  const { id } = await time.until(host.leases.grant(0n, 600n, 'client'));
  for (let index = 0; index < 200; index++) {
    if (index % 40 === 0) startCount();
    const request = { ...put(`k${index % 30}`, 'x'.repeat(10_000)), lease: index % 7 === 0 ? id : 0n };
    await time.until(host.put(request, 'client'));
    if (index % 11 === 0) await time.until(host.deleteRange(remove(`k${index % 13}`), 'client'));
  }
  await time.until(host.put({ ...put('\0synod/x', '1'), lease: id }, 'service'));
  expect(await agreedBytes()).toBeGreaterThan(2_000_000);
  await time.until(host.compact(host.revision, true));
  expect(await agreedBytes()).toBeLessThan(310_000);

  await time.until(host.leases.revoke(id));
  for (let index = 0; index < 30; index++) await time.until(host.deleteRange(remove(`k${index}`), 'client'));
  await time.until(host.compact(host.revision, true));
  expect(await agreedBytes()).toBeLessThan(1_000);
});
