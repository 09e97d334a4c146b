import type { KeyRange, ListOptions } from '../api/key-values';
import { MemoryClient } from '../testing/memory-client';

it('a list continues at its cursor within bounds that have moved', async () => {
  const { synod, time } = new MemoryClient();
  await time.until(Promise.all(['1', '2', '3', '4', '5', '6'].map((key) => synod.kv.put(key, ''))));
  const first = synod.kv.entries({ start: '1', end: '6' }, { limit: 2 });
  await time.until(first.toArray());
  const options: ListOptions = { after: first.cursor };
  for (const inTransaction of [false, true]) {
    const next = async (range: KeyRange): Promise<string> => {
      const reading = inTransaction
        ? synod.transaction((tx) => tx.entries(range, options).toArray())
        : synod.kv.entries(range, options).toArray();
      return (await time.until(reading)).map(({ key }) => key).join('');
    };
    expect(await next({ start: '2', end: '7' })).toBe('3456');
    expect(await next({ start: '4', end: '6' })).toBe('45');
    expect(await next({ start: '1', end: '2' })).toBe('');
    await expect(next({ start: '7', end: '9' })).rejects.toThrow('not a cursor');
  }
});

it.each([undefined, null, {}, { start: 'a' }])('the prefix %j from a request is refused', async (given) => {
  const { kv } = new MemoryClient().synod;
  const range = { prefix: given as never };
  await expect(kv.entries(range).toArray()).rejects.toThrow('prefix');
  await expect(kv.deleteRange(range)).rejects.toThrow('prefix');
  await expect(kv.watch(range).ready).rejects.toThrow('prefix');
});

it.each([undefined, { start: undefined }, { start: 'a', end: undefined }, { prefix: undefined, start: 'a' }])(
  'the range %p does not select all keys',
  async (given) => {
    const { synod, time } = new MemoryClient();
    const range = given as never;
    await time.until(synod.kv.put('k', ''));
    for (const call of [
      (): Promise<unknown> => synod.kv.entries(range).toArray(),
      () => synod.kv.entries(range, { limit: 1 }).toArray(),
      () => synod.snapshot((snapshot) => snapshot.entries(range).toArray()),
      () => synod.transaction((tx) => tx.entries(range).toArray()),
      () => synod.kv.deleteRange(range),
    ])
      await expect(time.until(call())).rejects.toMatchObject({ kind: 'invalid-argument' });
    for (const all of [synod.kv.entries(), synod.kv.entries({})])
      expect(await time.until(all.toArray())).toHaveLength(1);
  },
);
