import { silentLog } from '@synod/runtime';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey, STORE_VERSION } from '../store-records';
import { MemoryCoordination } from '../testing/memory-coordination';
import { type QuotaPart, quotaPartKey, QUOTAS_MAX, setQuota, usedBytesOf } from './quota-records';
import { QuotaView } from './quota-view';
import { readStoreState } from './store-state';

const put = (coordination: MemoryCoordination, key: Buffer, value: Buffer | string) =>
  coordination.transaction({ compare: [], success: [{ kind: 'put', key, value: Buffer.from(value) }], failure: [] });

async function aCluster() {
  const coordination = new MemoryCoordination();
  await put(coordination, settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION }));
  return coordination;
}

async function quotasOf(coordination: MemoryCoordination) {
  const ports = { coordination, log: silentLog, timers: undefined as never, random: undefined as never };
  const view = new QuotaView(ports, () => undefined);
  while (!view.ready) await Promise.resolve();
  view.close();
  return [...view.quotas.values()];
}

it('the records of format 1 stay readable, and an invalid one counts as absent', async () => {
  const coordination = await aCluster();
  for (const [key, value] of Object.entries({
    'limits/shop': '{"format":1,"bytes":5000}',
    'parts/shop/00002': '{"format":1,"bytes":100,"lastChild":17}',
    'parts/shop/00017': '{"format":1,"bytes":20,"parent":2}',
    'parts/shop/00003': 'damaged',
    'limits/other': '{"format":1}',
  }))
    await put(coordination, Buffer.from(`\0synod/quotas/${key}`), value);
  expect(await quotasOf(coordination)).toEqual([{ namespace: 'shop', limitBytes: 5_000, usedBytes: 120 }]);
});

it('a child counts only once its parent has been measured without it', () => {
  const child: [number, QuotaPart] = [17, { format: 1, bytes: 40, parent: 2 }];
  expect(usedBytesOf(new Map([[2, { format: 1, bytes: 100, lastChild: 16 }], child]))).toBe(100);
  expect(usedBytesOf(new Map([[2, { format: 1, bytes: 60, lastChild: 17 }], child]))).toBe(100);
  expect(usedBytesOf(new Map([child]))).toBe(40);
});

it('a removed quota takes its parts along, and the last one clears the setting', async () => {
  const coordination = await aCluster();
  for (const name of ['shop', 'shop2']) {
    await setQuota(coordination, name, 5_000);
    await put(coordination, quotaPartKey(name, 1), '{"format":1,"bytes":7}');
  }
  await setQuota(coordination, 'shop', undefined);
  expect((await readStoreState(coordination)).settings.hasQuotas).toBe(true);
  await setQuota(coordination, 'shop', 6_000);
  expect(await quotasOf(coordination)).toMatchObject([{ usedBytes: 0 }, { namespace: 'shop2', usedBytes: 7 }]);
  for (const name of ['shop', 'shop2']) await setQuota(coordination, name, undefined);
  expect((await readStoreState(coordination)).settings.hasQuotas).toBeUndefined();
});

it.each([
  ['', 5_000],
  ['a/b', 5_000],
  ['shop', 999],
  ['shop', 2 ** 51],
])('the quota %j of %d bytes is refused', async (name, bytes) => {
  await expect(setQuota(await aCluster(), name, bytes)).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('a quota needs a store that has started', async () => {
  await expect(setQuota(new MemoryCoordination(), 'shop', 5_000)).rejects.toThrow('start the storage nodes');
});

it('at the limit of quotas, one can still be changed', async () => {
  const coordination = await aCluster();
  for (let at = 0; at < QUOTAS_MAX; at++)
    await put(coordination, Buffer.from(`\0synod/quotas/limits/n${at}`), '{"format":1,"bytes":5000}');
  await setQuota(coordination, 'n1', 6_000);
  await expect(setQuota(coordination, 'shop', 5_000)).rejects.toThrow('1000 quotas');
});
