import { crc32 } from '@synod/runtime';
import { DIGEST_PERIOD_US } from '../leader/state-digests';
import { hashHistory, hashState } from '../snapshot/snapshot-hash';
import { snapshotFile } from '../snapshot/snapshot-file';
import { EtcdError } from '../state/errors';
import { KeySpace } from '../state/key-space';
import type { Alarm } from '../state/requests';
import { ClusterBench } from '../testing/cluster-bench';
import { get, PREFIX, put, remove, txn, under } from '../testing/state-bench';

const SECOND = 1_000_000;
const NAMES = ['n1', 'n2', 'n3'];
const MIB = 1 << 20;

const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'done',
    (error: unknown) => (error instanceof EtcdError ? error.code : error),
  );

/** Fake disk usage gauge. The test sets its readings. */
class Gauge {
  inUseBytes = 0;
  free = 10 * MIB;
  usage(): { fileBytes: number; inUseBytes: number } {
    return { fileBytes: this.inUseBytes, inUseBytes: this.inUseBytes };
  }
  freeBytes(): Promise<number> {
    return Promise.resolve(this.free);
  }
}

class Bench extends ClusterBench {
  static async led(digestPeriodUs = DIGEST_PERIOD_US): Promise<Bench> {
    const gauges = new Map(NAMES.map((name) => [name, new Gauge()]));
    const limits = { quotaBytes: MIB, reserveBytes: 4 * MIB };
    const bench = new Bench(NAMES, undefined, (name) => ({
      storage: { gauge: gauges.get(name)!, limits },
      digestPeriodUs,
    }));
    bench.gauges = gauges;
    await bench.lead('n1');
    await bench.time.advance(SECOND);
    return bench;
  }

  gauges!: ReadonlyMap<string, Gauge>;

  gauge(name: string): Gauge {
    return this.gauges.get(name)!;
  }

  /** Sends a request to a member. @returns `done`, or the code of the error */
  async outcomeOf(name: string, request: (host: ClusterBench['host']) => Promise<unknown>): Promise<unknown> {
    return this.time.until(codeOf(request(this.member(name).host)));
  }

  put(name: string, key = 'a', value = '1'): Promise<unknown> {
    return this.outcomeOf(name, (host) => host.put(put(key, value), 'client'));
  }
}

const raise = (member: bigint, type: Alarm['type']) => ({ action: 'raise', member, type, automatic: false }) as const;
const clear = (member: bigint, type: Alarm['type']) => ({ action: 'clear', member, type, automatic: false }) as const;

// Invariant `alarms-refuse-by-the-log`: all members reject the same commands, because alarms are part of the log.
describe('an alarm', () => {
  it('is raised once, listed by every member, and cleared', async () => {
    const bench = await Bench.led();
    for (let time = 0; time < 2; time++) {
      expect(await bench.time.until(bench.host.alarms.change(raise(9n, 'no-space')))).toMatchObject({
        alarms: [{ member: 9n, type: 'no-space' }],
      });
    }
    expect(await bench.time.until(bench.member('n3').host.alarms.list())).toHaveLength(1);
    expect(await bench.time.until(bench.host.alarms.change(clear(8n, 'no-space')))).toMatchObject({ alarms: [] });
    expect(await bench.time.until(bench.host.alarms.change(clear(9n, 'no-space')))).toMatchObject({
      alarms: [{ member: 9n, type: 'no-space' }],
    });
    expect(await bench.time.until(bench.member('n3').host.alarms.list())).toEqual([]);
  });

  it('for lack of space rejects puts on every member, but not deletions and compaction', async () => {
    const bench = await Bench.led();
    await bench.put('n1');
    await bench.time.until(bench.host.alarms.change(raise(9n, 'no-space')));
    // The test raises this alarm as an operator does. So members with free space must not clear it.
    await bench.time.advance(5 * SECOND);
    expect(await bench.put('n2')).toBe('no-space');
    expect(await bench.outcomeOf('n3', (host) => host.leases.grant(0n, 9n, 'client'))).toBe('no-space');
    const nested = txn([], [], [txn([], [put('a', '2')])]);
    expect(await bench.outcomeOf('n1', (host) => host.txn(nested, 'client'))).toBe('no-space');
    expect(await bench.outcomeOf('n1', (host) => host.range(get('a')))).toBe('done');
    expect(await bench.outcomeOf('n1', (host) => host.txn(txn([], [remove('x')]), 'client'))).toBe('done');
    expect(await bench.outcomeOf('n1', (host) => host.deleteRange(remove('a'), 'client'))).toBe('done');
    expect(await bench.outcomeOf('n1', (host) => host.compact(3n, true))).toBe('done');
    // The cluster's own keys can be written even during the alarm: nodes must still register, and the timestamp oracle must continue.
    expect(await bench.outcomeOf('n1', (host) => host.put(put('\0synod/x', '1'), 'service'))).toBe('done');
    await bench.time.until(bench.host.alarms.change(clear(9n, 'no-space')));
    expect(await bench.put('n2')).toBe('done');
  });

  it('for corruption rejects every change', async () => {
    const bench = await Bench.led();
    await bench.put('n1');
    const { id } = await bench.time.until(bench.host.leases.grant(0n, 5n, 'client'));
    await bench.time.until(bench.host.alarms.change(raise(9n, 'corrupt')));
    expect(await bench.put('n2')).toBe('corrupt');
    expect(await bench.outcomeOf('n1', (host) => host.deleteRange(remove('a'), 'client'))).toBe('corrupt');
    expect(await bench.outcomeOf('n1', (host) => host.compact(2n, false))).toBe('corrupt');
    expect(await bench.outcomeOf('n1', (host) => host.leases.revoke(id))).toBe('corrupt');
    expect(await bench.outcomeOf('n1', (host) => host.leases.grant(0n, 9n, 'client'))).toBe('corrupt');
    expect(await bench.outcomeOf('n1', (host) => host.range(get('a')))).toBe('done');
    await bench.time.advance(20 * SECOND);
    expect(await bench.time.until(bench.host.leases.list())).toEqual([id]);
    await bench.time.until(bench.host.alarms.change(clear(9n, 'corrupt')));
    await bench.time.advance(SECOND);
    expect(await bench.time.until(bench.host.leases.list())).toEqual([]);
  });
});

describe('storage', () => {
  it('that is full at one member stops puts on all members until there is space again', async () => {
    const bench = await Bench.led();
    bench.gauge('n3').inUseBytes = MIB;
    await bench.time.advance(SECOND);
    expect(bench.host.alarms.raised).toEqual([{ member: 3n, type: 'no-space', automatic: true }]);
    expect(await bench.put('n1')).toBe('no-space');
    bench.gauge('n3').inUseBytes = 0.95 * MIB;
    await bench.time.advance(SECOND);
    expect(await bench.put('n1')).toBe('no-space');
    bench.gauge('n3').inUseBytes = 0.85 * MIB;
    await bench.time.advance(SECOND);
    expect([bench.host.alarms.raised, await bench.put('n1')]).toEqual([[], 'done']);
  });

  it('is not granted to two requests between two measurements', async () => {
    const bench = await Bench.led();
    const big = 'x'.repeat(MIB / 4);
    const outcomes = await bench.time.until(
      Promise.all([1, 2, 3, 4].map(() => codeOf(bench.host.put(put('a', big), 'client')))),
    );
    expect(outcomes.filter((each) => each === 'no-space')).toHaveLength(1);
    // The store is not full yet: smaller puts are accepted, and no alarm is raised.
    expect([await bench.put('n1'), bench.host.alarms.raised]).toEqual(['done', []]);
  });

  it('in the disk reserve is available only to requests that free space', async () => {
    const bench = await Bench.led();
    bench.gauge('n1').free = 3.9 * MIB;
    await bench.time.advance(SECOND);
    expect(await bench.put('n1')).toBe('no-space');
    expect(await bench.outcomeOf('n1', (host) => host.deleteRange(remove('a'), 'client'))).toBe('done');
    bench.gauge('n1').free = 4.5 * MIB;
    await bench.time.advance(SECOND);
    expect(await bench.put('n2')).toBe('no-space');
    bench.gauge('n1').free = 6 * MIB;
    await bench.time.advance(SECOND);
    expect(await bench.put('n2')).toBe('done');
  });

  it('raises the alarm again if an operator clears it too early', async () => {
    const bench = await Bench.led();
    bench.gauge('n2').inUseBytes = MIB;
    await bench.time.advance(SECOND);
    await bench.time.until(bench.host.alarms.change(clear(2n, 'no-space')));
    expect(bench.host.alarms.raised).toEqual([]);
    await bench.time.advance(SECOND);
    expect(bench.host.alarms.raised).toHaveLength(1);
  });
});

describe('the comparison of states', () => {
  async function filled(): Promise<Bench> {
    const bench = await Bench.led(60 * SECOND);
    for (let index = 0; index < 1_200; index++) await bench.put(NAMES[index % 3]!, `k${index}`, 'right');
    return bench;
  }

  /** Flips the bits of `mask` at the end of the value of a key. */
  function damage(bench: Bench, name: string, userKey = 'k1100', mask = [1]): void {
    const { store } = bench.member(name);
    const rows = [...store.range({ start: Buffer.of(1), end: Buffer.of(2) })];
    const { key, value } = rows.find((row) => row.value.includes(userKey))!;
    for (const [index, bits] of mask.entries()) value[value.length - mask.length + index]! ^= bits;
    store.transaction((transaction) => transaction.put(key, value));
  }

  function markAsCopy(bench: Bench, name: string): void {
    const { group } = bench.member(name);
    group.snapshotThrough = group.status().appliedThrough;
    group.tasks.reloaded();
  }

  const outvoted = (bench: Bench): string[] => NAMES.filter((name) => bench.member(name).group.differs);

  it.each(['n3', 'n1'])('finds one flipped bit at %s and stops that member, while the others write', async (name) => {
    const bench = await filled();
    damage(bench, name);
    await bench.time.advance(15 * SECOND);
    expect(outvoted(bench)).toEqual([name]);
    await bench.lead('n2');
    expect([await bench.put('n2'), bench.member('n2').host.alarms.raised]).toEqual(['done', []]);
  });

  it('finds a change that leaves every CRC-32 as it was', async () => {
    const polynomial = [0x41, 0x06, 0x71, 0xdb, 0x01];
    expect(crc32(Buffer.from(polynomial))).toBe(crc32(Buffer.alloc(5)));
    const bench = await filled();
    damage(bench, 'n3', 'k1100', polynomial);
    await bench.time.advance(15 * SECOND);
    expect(outvoted(bench)).toEqual(['n3']);
  });

  // Invariant `a-copy-is-no-witness`.
  it('does not let a wrong member and its copy outvote the right one, and serves no key meanwhile', async () => {
    const bench = await filled();
    for (const name of ['n1', 'n2']) damage(bench, name);
    markAsCopy(bench, 'n2');
    await bench.time.advance(150 * SECOND);
    expect(outvoted(bench)).toEqual([]);
    expect(bench.host.alarms.raised).toEqual([{ member: 0n, type: 'corrupt', automatic: true }]);
    expect(await bench.outcomeOf('n1', (host) => host.range(get('k1100')))).toBe('corrupt');
    expect(await bench.outcomeOf('n3', (host) => host.range(get('k1100'), true))).toBe('done');
  });

  it('compares a new copy soon and then gives it a vote, also under later leaders', async () => {
    const bench = await filled();
    await bench.time.advance(15 * SECOND);
    markAsCopy(bench, 'n2');
    await bench.time.advance(15 * SECOND);
    await bench.lead('n2');
    damage(bench, 'n3');
    await bench.time.advance(15 * SECOND);
    expect(outvoted(bench)).toEqual(['n3']);
  });

  it.each([
    ['n3', 'confirmed'],
    ['n1', 'differs'],
  ])('of one key, which is wrong at %s, tells the leader n1: %s', async (name, outcome) => {
    const bench = await Bench.led();
    const key = '\0synod/oracle';
    await bench.outcomeOf('n1', (host) => host.put(put(key, '1'), 'service'));
    damage(bench, name, key);
    const rows = bench.host.machine.keySpaces.rowsOf(bench.member('n1').store, Buffer.from(key));
    expect(await bench.time.until(bench.host.digests.confirm(rows))).toBe(outcome);
  });

  it('finds a difference between two members while the third is down, and names neither of them', async () => {
    const bench = await Bench.led(60 * SECOND);
    await bench.put('n1', 'a', '1');
    bench.member('n3').group.paused = true;
    bench.member('n2').store.transaction((transaction) => transaction.put(Buffer.from('\x01kb'), Buffer.from('stray')));
    await bench.time.advance(75 * SECOND);
    expect(bench.host.alarms.raised).toEqual([{ member: 0n, type: 'corrupt', automatic: true }]);
  });

  it('finds no difference between equal states during writes', async () => {
    const bench = await Bench.led(SECOND);
    for (let index = 0; index < 40; index++) {
      for (let key = 0; key < 30; key++) await bench.put(NAMES[key % 3]!, `k${key * index}`);
      if (index % 8 === 7) await bench.outcomeOf('n2', (host) => host.compact(BigInt(25 * index), false));
      await bench.time.advance(SECOND / 2);
    }
    expect(bench.host.alarms.raised).toEqual([]);
  });
});

describe('the hash of the history', () => {
  it('is the same on every member, however far its compaction has advanced', async () => {
    const bench = await Bench.led();
    for (let index = 0; index < 60; index++) await bench.put('n1', `k${index % 7}`, String(index));
    await bench.outcomeOf('n1', (host) => host.deleteRange(remove('k3'), 'client'));
    await bench.put('n1', 'k4');
    await bench.lead(undefined);
    await bench.lead('n1');
    const hash = (name: string, revision: bigint) =>
      bench.time.until(bench.member(name).host.snapshots.with((snapshot) => hashHistory(snapshot, revision)));
    const before = await hash('n2', 62n);
    expect(await hash('n3', 62n)).toEqual(before);
    expect((await hash('n3', 61n)).hash).not.toBe(before.hash);

    // The compaction returns at once. The leader proposes to remove the old versions later.
    const compacted = bench.host.compact(62n, false);
    await bench.time.until(compacted);
    const early = await hash('n2', 0n);
    await bench.time.advance(SECOND);
    const late = await hash('n3', 0n);
    expect([early.hash, early.compacted, early.hashRevision]).toEqual([late.hash, 62n, 63n]);
    expect(await bench.time.until(codeOf(hash('n2', 64n)))).toBe('future-revision');
    expect(await bench.time.until(codeOf(hash('n2', 61n)))).toBe('compacted');
    expect(await bench.time.until(codeOf(hash('n2', 62n)))).toBe('done');
    const all = await Promise.all(
      NAMES.map((name) => bench.time.until(bench.member(name).host.snapshots.with(hashState))),
    );
    expect(new Set(all.map((each) => each.hash)).size).toBe(1);
  });
});

describe('a snapshot', () => {
  it('shows one moment although writes continue, and has the size that etcdctl expects', async () => {
    const bench = await Bench.led();
    for (let index = 0; index < 1_500; index++) await bench.put('n1', `k${index}`);
    const pieces: Buffer[] = [];
    const saved = bench.host.snapshots.with(async (snapshot) => {
      void bench.host.put(put('k', 'later'), 'client');
      const { size, pieces: read } = await snapshotFile(snapshot, {
        release: '1.0.0',
        cluster: 'c',
        member: 'm',
        instance: 1,
      });
      for await (const piece of read) {
        pieces.push(piece);
        void bench.host.put(put(`k${pieces.length}`, 'later'), 'client');
      }
      return size;
    });
    const size = await bench.time.until(saved);
    const file = Buffer.concat(pieces);
    expect(pieces.length).toBeGreaterThan(5);
    expect([file.length, file.length % 512]).toEqual([size, 32]);
    expect(file.includes('later')).toBe(false);
  });

  it('is rejected while too many others are open', async () => {
    const bench = await Bench.led();
    const open = [1, 2, 3, 4].map(() => bench.host.snapshots.open());
    expect(() => bench.host.snapshots.open()).toThrow('too many requests');
    open[0]?.release();
    open[0]?.release();
    open[0] = bench.host.snapshots.open();
    expect(() => bench.host.snapshots.open()).toThrow('too many requests');
    for (const snapshot of open) snapshot.release();
  });
});

describe('automatic compaction', () => {
  const compacted = (bench: ClusterBench): bigint => new KeySpace(PREFIX).meta(bench.member('n1').store).compacted;

  it('keeps the configured number of revisions', async () => {
    const bench = new ClusterBench(NAMES, undefined, () => ({ retention: { mode: 'revision', revisions: 10 } }));
    await bench.lead('n1');
    for (let index = 0; index < 30; index++) await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    await bench.time.advance(290 * SECOND);
    expect(compacted(bench)).toBe(-1n);
    await bench.time.advance(60 * SECOND);
    expect(compacted(bench)).toBe(21n);
  });

  it('keeps the configured period, also after a change of leader', async () => {
    const bench = new ClusterBench(NAMES, undefined, () => ({
      retention: { mode: 'periodic', periodUs: 600 * SECOND },
    }));
    await bench.lead('n1');
    for (let minute = 0; minute < 21; minute++) {
      await bench.time.until(bench.host.put(put('a', String(minute)), 'client'));
      await bench.time.advance(60 * SECOND);
      if (minute === 15) await bench.lead('n2');
    }
    // There is one revision for each minute, and compaction keeps ten minutes. So at minute 20, the compacted revision is at least 10.
    expect(compacted(bench)).toBeGreaterThanOrEqual(10n);
    expect(compacted(bench)).toBeLessThanOrEqual(13n);
    expect((await bench.host.range(under('', { revision: 13n }), true)).count).toBe(1n);
  });
});
