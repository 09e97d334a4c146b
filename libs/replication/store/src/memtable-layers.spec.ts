import { describeStore } from '@synod/runtime/testing';
import { LmdbStore } from './lmdb-store';
import { settle, SlowBase } from './testing/slow-base';

const bytes = (text: string): Buffer => Buffer.from(text);
const everything = { start: bytes(''), end: bytes('~') };

function put(store: LmdbStore, key: string, value: string | undefined): void {
  store.transaction((tx) => (value === undefined ? tx.remove(bytes(key)) : tx.put(bytes(key), bytes(value))));
}

function content(store: LmdbStore): string {
  return Array.from(store.range(everything), ({ key, value }) => `${key.toString()}=${value.toString()}`).join(' ');
}

describeStore('Memtables over a base in memory', async (scenario) => {
  const base = new SlowBase(() => false);
  const store = new LmdbStore(base);
  const powerCut = async (): Promise<LmdbStore> => {
    await store.close();
    return new LmdbStore(base);
  };
  await scenario({ store, powerCut });
});

describe('A store with slow writes', () => {
  it('transactions are visible at once through any number of memtables, and flushes resolve in order', async () => {
    const base = new SlowBase(() => true);
    const store = new LmdbStore(base);
    const flushed: number[] = [];
    for (let i = 0; i < 6; i += 1) {
      put(store, 'n', `${i}`);
      put(store, `k${i}`, 'v');
      put(store, `k${i - 1}`, i % 2 === 0 ? undefined : 'again');
      void store.flush().then(() => flushed.push(i));
      expect(store.get(bytes('n'))).toEqual(bytes(`${i}`));
      await settle();
    }
    const shown = 'k0=again k2=again k4=again k5=v n=5';
    expect(content(store)).toBe(shown);
    expect(base.entries.size).toBe(0);
    await base.release();
    expect(flushed).toEqual([0]);
    expect(content(store)).toBe(shown);
    await base.release(); // Small waiting memtables are written together.
    expect(flushed).toEqual([0, 1, 2, 3, 4, 5]);
    expect(base.writes).toEqual([1, 5]);
    expect(content(store)).toBe(shown);
    expect(store.pendingBytes).toBe(0);
  });

  it('a large memtable is written without a flush', async () => {
    const base = new SlowBase(() => true);
    const store = new LmdbStore(base);
    store.transaction((tx) => tx.put(bytes('large'), Buffer.alloc(2 << 20)));
    put(store, 'small', 'v');
    await base.release();
    expect([...base.entries.keys()]).toEqual(['large']);
    expect(store.get(bytes('large'))).toHaveLength(2 << 20);
    expect(store.pendingBytes).toBeLessThan(33 << 10); // Only the small write remains, in a block of 32 KiB.
  });

  it('a flush writes nothing twice, and waits for the current write', async () => {
    const base = new SlowBase(() => true);
    const store = new LmdbStore(base);
    await store.flush();
    put(store, 'a', '1');
    const flushes = [store.flush(), store.flush()];
    await base.release();
    await Promise.all(flushes);
    await store.flush();
    expect(base.writes).toEqual([1]);
  });

  it('a transaction that throws changes nothing, whatever the lower layers contain', async () => {
    const base = new SlowBase(() => true);
    const store = new LmdbStore(base);
    put(store, 'sealed', '1');
    void store.flush();
    put(store, 'active', '1');
    const work = (): void =>
      store.transaction((tx) => {
        for (const key of ['sealed', 'active', 'new']) {
          tx.put(bytes(key), bytes('2'));
          tx.remove(bytes(key));
          tx.put(bytes(key), bytes('3'));
        }
        throw new Error('no');
      });
    expect(work).toThrow('no');
    expect(content(store)).toBe('active=1 sealed=1');
    await base.release();
    expect(content(store)).toBe('active=1 sealed=1');
  });
});

describe('A store with a failed write', () => {
  it('every flush and every later call report the failure', async () => {
    const base = new SlowBase(() => true);
    const store = new LmdbStore(base);
    const failure = expect.objectContaining({
      kind: 'outcome-unknown',
      message: expect.stringContaining('EIO') as string,
    }) as Error;
    put(store, 'a', '1');
    const first = store.flush().catch((error: unknown) => error);
    await settle();
    put(store, 'b', '1');
    const second = store.flush().catch((error: unknown) => error);
    await base.failWrite(new Error('EIO'));
    expect(await first).toEqual(failure);
    expect(await second).toEqual(failure);
    expect(base.writes).toEqual([1]);
    await expect(store.flush()).rejects.toEqual(failure);
    expect(() => store.get(bytes('a'))).toThrow('EIO');
    expect(() => put(store, 'c', '1')).toThrow('EIO');
    await expect(store.close()).rejects.toEqual(failure);
  });
});
