import { tooLarge } from '@synod/runtime';
import type { Transaction } from '../sdk';
import { collect, MemoryClient } from '../testing/memory-client';

it.each([1, 3, 4, 5, 1_000])(
  'an iteration shows earlier writes and no later ones, with pages of %i',
  async (pageRows) => {
    const { time, synod } = new MemoryClient(pageRows);
    await time.until(Promise.all(['a1', 'a2', 'a3', 'a4'].map((key) => synod.kv.put(`{t}${key}`, 'old'))));
    const seen: string[] = [];
    const copy = async (tx: Transaction): Promise<void> => {
      tx.put('{t}a5', 'own');
      tx.delete('{t}a2');
      for await (const { key, value } of tx.entries('{t}')) {
        seen.push(`${key.slice(3)}=${value}`);
        tx.put(key.replace('a', 'b'), value);
        tx.put('{t}a3', 'new');
        tx.delete('{t}a4');
      }
      throw new Error('the doubles cannot commit a scan');
    };
    await expect(time.until(synod.transaction(copy))).rejects.toThrow('the doubles');
    expect(seen).toEqual(['a1=old', 'a3=old', 'a4=old', 'a5=own']);
  },
);

it('a caller that changes its buffers changes no result', async () => {
  const { time, synod } = new MemoryClient(1);
  const [key, value, prefix] = [Buffer.from('k1'), Buffer.from('v'), Buffer.from('k')];
  const calls = [synod.execute({ then: [{ put: key, value }] }), synod.kv.put('k2', value)];
  const rows = synod.kv.entries(prefix);
  for (const buffer of [key, value, prefix]) buffer.fill('x');
  await time.until(Promise.all(calls));
  expect(await time.until(collect(rows))).toMatchObject([
    { key: 'k1', value: 'v' },
    { key: 'k2', value: 'v' },
  ]);

  const scribble = async (tx: Transaction): Promise<unknown[]> => {
    tx.put('own', 'v');
    for (const name of ['k1', 'own']) (await tx.getBytes(name))?.fill(0);
    return [await tx.get('k1'), await tx.get('own')];
  };
  expect(await time.until(synod.transaction(scribble))).toEqual(['v', 'v']);
  const keys = synod.snapshot(async (snapshot) => {
    const all = [];
    for await (const entry of snapshot.entries('k')) all.push(entry.keyBytes.fill(0xff) && entry.key);
    return all;
  });
  expect(await time.until(keys)).toEqual(['k1', 'k2']);
  expect((await time.until(synod.kv.getBytes('k1')))?.buffer.byteLength).toBe(1);
  const { entries } = await time.until(synod.execute({ then: [{ get: 'k1' }, { get: 'k1' }] }));
  entries[0]?.bytes.fill(0);
  expect(entries[1]?.bytes).toEqual(Buffer.from('v'));
});

it.each<[string, (tx: Transaction) => Promise<unknown>]>([
  ['a get', (tx) => tx.get('b')],
  ['a get of its own write', (tx) => tx.get('a')],
  ['an iteration', (tx) => collect(tx.entries('{t}'))],
])('a transaction is refused if its function returns while %s runs', async (_name, read) => {
  const { time, synod } = new MemoryClient();
  const running = synod.transaction(async (tx) => {
    tx.put('a', 'half');
    read(tx).catch(() => undefined);
  });
  await expect(time.until(running)).rejects.toMatchObject({ kind: 'failed-precondition' });
  expect(await time.until(synod.kv.get('a'))).toBeUndefined();
});

it('reads that a shard refuses together succeed one at a time', async () => {
  const { cluster, time, synod } = new MemoryClient();
  const keys = ['{t}1', '{t}2', '{t}3'];
  await time.until(Promise.all(keys.map((key) => synod.kv.put(key, key))));
  for (const shard of cluster.shards) {
    const handle = shard.handle.bind(shard);
    jest.spyOn(shard, 'handle').mockImplementation((request) => {
      if (request.kind === 'read' && request.keys.length > 1) throw tooLarge('read fewer');
      return handle(request);
    });
  }
  expect(await time.until(synod.snapshot((all) => Promise.all(keys.map((key) => all.get(key)))))).toEqual(keys);
});

it('a one-shot transaction whose result is too large is refused before all of it is read', async () => {
  const client = new MemoryClient();
  const { time, synod } = client;
  const keys = Array.from({ length: 100 }, (_, index) => `k${index}`);
  await time.until(Promise.all(keys.slice(0, 9).map((key) => synod.kv.put(key, Buffer.alloc(1 << 20)))));
  const { end } = await client.endOf(synod.execute({ then: keys.map((get) => ({ get })) }));
  expect(end).toMatchObject({ kind: 'invalid-argument' });
  expect(client.requests.flatMap((request) => (request.kind === 'read' ? request.keys : [])).length).toBeLessThan(50);
});
