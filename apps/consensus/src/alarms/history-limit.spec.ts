import type { MaintenanceOptions } from '../coordination-host';
import { EtcdError } from '../state/errors';
import { ClusterBench } from '../testing/cluster-bench';
import { get, put, remove, under } from '../testing/state-bench';
import type { StorageGauge } from './quota';

const SECOND = 1_000_000;
const QUOTA = 256 << 10;
const KIB = 'x'.repeat(1_024);
const NAMES = ['n1', 'n2', 'n3'];

const gauge: StorageGauge = {
  usage: (bytes) => ({ fileBytes: bytes, inUseBytes: bytes }),
  freeBytes: () => Promise.resolve(Infinity),
};

class Bench extends ClusterBench {
  static async led(options: Pick<MaintenanceOptions, 'retention'> = { retention: 'quota' }): Promise<Bench> {
    const limits = { quotaBytes: QUOTA, reserveBytes: 0 };
    const bench = new Bench(NAMES, undefined, () => ({ storage: { gauge, limits }, ...options }));
    await bench.lead('n1');
    await bench.time.advance(SECOND);
    return bench;
  }

  /** Puts a value through a follower. Returns `done`, or the code of the error. */
  put(key: string, value = KIB): Promise<string> {
    return this.member('n2')
      .host.put(put(key, value), 'client')
      .then(
        () => 'done',
        (error: unknown) => (error instanceof EtcdError ? error.code : String(error)),
      );
  }

  /** Puts values one after the other, and returns the different outcomes. */
  async putAll(count: number, keyOf: (index: number) => string): Promise<string[]> {
    const outcomes = new Set<string>();
    for (let index = 0; index < count; index++) {
      outcomes.add(await this.time.until(this.put(keyOf(index))));
      await this.time.advance(SECOND / 100);
    }
    return [...outcomes];
  }

  async alarms(): Promise<string[]> {
    await this.time.advance(2 * SECOND);
    return [...new Set(this.host.alarms.raised.map(({ type }) => type))];
  }

  get keptRevisions(): number {
    return Number(this.host.revision - this.host.compactedRevision);
  }
}

it('locks never fill the quota, and a watch misses none of them', async () => {
  const bench = await Bench.led();
  const { host, time } = bench;
  const seen = { events: 0, compacted: 0 };
  const span = { start: Buffer.from('lock/'), end: Buffer.from('lock0') };
  bench
    .member('n3')
    .host.watches.watch(
      { span, startRevision: 2n, withoutPuts: false, withoutDeletes: false, previous: false },
      { deliver: (events) => (seen.events += events.length) > 0, compacted: () => void seen.compacted++ },
    );
  for (let round = 0; round < 300; round++) {
    const keys = Array.from({ length: 10 }, (_, index) => `lock/${round}/${index}`.padEnd(40, '0'));
    expect(new Set(await time.until(Promise.all(keys.map((key) => bench.put(key, '')))))).toEqual(new Set(['done']));
    await time.until(Promise.all(keys.map((key) => host.deleteRange(remove(key), 'client'))));
    await time.advance(SECOND / 10);
    expect(host.quota?.freeBytes).toBeGreaterThan(0.35 * QUOTA);
  }
  expect(await bench.alarms()).toEqual([]);
  expect(seen).toEqual({ events: 6_000, compacted: 0 });
});

it('the history keeps a quarter to a half of what the keys leave', async () => {
  for (const kib of [0, 100, 200]) {
    const bench = await Bench.led();
    await bench.putAll(kib, (index) => `kept/${index}`);
    const restKib = (bench.host.quota?.freeBytes ?? 0) / 1_024;
    for (let round = 0; round < 8; round++) {
      expect(await bench.putAll(75, () => 'hot')).toEqual(['done']);
      if (bench.host.compactedRevision <= kib) continue;
      expect(bench.keptRevisions).toBeGreaterThan(0.2 * restKib);
      expect(bench.keptRevisions).toBeLessThan(0.55 * restKib);
    }
    expect(bench.host.compactedRevision).toBeGreaterThan(kib);
    expect(await bench.alarms()).toEqual([]);
    expect((await bench.time.until(bench.host.range(under('kept/')))).count).toBe(BigInt(kib));
  }
});

it('a burst of overwrites is slowed down, and raises no alarm', async () => {
  const bench = await Bench.led();
  const outcomes = new Set<string>();
  for (let round = 0; round < 20; round++) {
    const puts = Array.from({ length: 12 }, () => bench.put('hot', KIB.repeat(12)));
    for (const outcome of await bench.time.until(Promise.all(puts))) outcomes.add(outcome);
    expect(bench.host.alarms.raised).toEqual([]);
  }
  expect([...outcomes].sort()).toEqual(['done', 'too-many-requests']);
  expect(await bench.alarms()).toEqual([]);
});

it('keys that fill the quota raise the alarm without a compaction, and deleting them ends it', async () => {
  const bench = await Bench.led();
  expect(await bench.putAll(260, (index) => `kept/${index}`)).toEqual(['done', 'no-space']);
  expect(await bench.alarms()).toEqual(['no-space']);
  expect(bench.host.compactedRevision).toBe(-1n);
  await bench.time.until(bench.host.deleteRange(remove('kept/1', 'kept/2'), 'client'));
  expect(await bench.alarms()).toEqual([]);
  expect(await bench.putAll(1, () => 'new')).toEqual(['done']);
});

it('a client that compacts by itself meets no other compaction', async () => {
  const bench = await Bench.led();
  for (let round = 0; round < 6; round++) {
    await bench.putAll(90, () => 'hot');
    const { revision } = bench.host;
    expect(bench.host.compactedRevision).toBe(round === 0 ? -1n : revision - 90n);
    await bench.time.until(bench.host.compact(revision, true));
  }
});

it.each<[string, MaintenanceOptions['retention']]>([
  ['everything', undefined],
  ['1,000 revisions', { mode: 'revision', revisions: 1_000 }],
])('an operator who keeps %s gets the alarm instead', async (_, retention) => {
  const bench = await Bench.led({ retention });
  expect(await bench.putAll(260, () => 'hot')).toEqual(['done', 'no-space']);
  expect(await bench.alarms()).toEqual(['no-space']);
  expect((await bench.time.until(bench.host.range(get('hot', { revision: 2n })))).count).toBe(1n);
});
