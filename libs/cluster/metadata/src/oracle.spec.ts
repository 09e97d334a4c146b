import { type Random, silentLog, SynodError } from '@synod/runtime';
import * as fc from 'fast-check';
import { ManualTime } from './testing/manual-time';
import { MemoryCoordination } from './testing/memory-coordination';
import { oracleCodec, oracleKey } from './metadata';
import { type Confirmation, LOGICAL_BITS, ORACLE_DEFAULTS, TimestampOracle, TIMESTAMPS_MAX } from './oracle';
import type { Coordination } from './port';

/** Request and response latencies of one call, in microseconds. */
type Delays = readonly [number, number];

/**
 * Wraps `store` with simulated network latency.
 * @param delays returns the request delay and the response delay for each call
 */
function slowLine(store: MemoryCoordination, time: ManualTime, delays: (call: string) => Delays): Coordination {
  const pause = (us: number): Promise<void> => new Promise((resolve) => time.after(us, resolve));
  const slowly = async <T>(name: string, work: () => Promise<T>): Promise<T> => {
    const [before, after] = delays(name);
    await pause(before);
    try {
      return await work();
    } finally {
      await pause(after);
    }
  };
  return {
    range: (key, rangeEnd) => slowly('range', () => store.range(key, rangeEnd)),
    transaction: (request) => slowly('transaction', () => store.transaction(request)),
    grantLease: (ttlSeconds) => store.grantLease(ttlSeconds),
    keepLeaseAlive: (lease) => store.keepLeaseAlive(lease),
    revokeLease: (lease) => store.revokeLease(lease),
    watch: (range, handler) => store.watch(range, handler),
  };
}

class Bench {
  readonly store = new MemoryCoordination();
  readonly time = new ManualTime();
  readonly warnings: string[] = [];
  confirmation: Confirmation = 'confirmed';
  isTimeKnown = true;
  private names = 0;

  oracle(delays: (call: string) => Delays = () => [0, 0]): TimestampOracle {
    const random: Random = {
      below: (bound) => (this.names * 7919) % bound,
      bytes: (size) => Buffer.alloc(size, ++this.names),
    };
    const coordination = slowLine(this.store, this.time, delays);
    const log = { ...silentLog, warn: (message: string) => this.warnings.push(message) };
    const readByQuorum = async () => (await coordination.range(oracleKey())).entries[0];
    return new TimestampOracle({
      coordination,
      readByQuorum,
      confirmRecord: () => Promise.resolve(this.confirmation),
      time: { settle: () => this.isTimeKnown, nowMs: () => this.time.wallMs() },
      clock: this.time,
      timers: this.time,
      random,
      log,
    });
  }

  async started(delays?: (call: string) => Delays): Promise<TimestampOracle> {
    const oracle = this.oracle(delays);
    oracle.start();
    while (!oracle.holds) await this.time.advance(1_000);
    return oracle;
  }

  get bound(): bigint {
    const entry = this.store.get(oracleKey());
    return entry === undefined ? 0n : oracleCodec.decode(entry).bound;
  }
}

const kindOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'answered',
    (error: unknown) => (error instanceof SynodError ? error.kind : error),
  );

describe('one oracle', () => {
  it('answers with the time in milliseconds above the logical bits', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    await bench.time.advance(250_000);
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect(Number(first >> LOGICAL_BITS)).toBe(bench.time.wallMs());
  });

  it('gives each asker its own run of timestamps', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    const answers = await bench.time.until(
      Promise.all([oracle.timestamps(3), oracle.timestamps(1), oracle.timestamps(2)]),
    );
    const [a, b, c] = answers.map(({ first }) => first);
    expect([b, c]).toEqual([(a ?? 0n) + 3n, (a ?? 0n) + 4n]);
  });

  it('refuses before it holds, after it stopped, and for a count that is out of bounds', async () => {
    const bench = new Bench();
    const oracle = bench.oracle();
    expect(await kindOf(oracle.timestamps(1))).toBe('not-leader');
    oracle.start();
    await bench.time.settle();
    expect(await kindOf(oracle.timestamps(0))).toBe('invalid-argument');
    expect(await kindOf(oracle.timestamps(TIMESTAMPS_MAX + 1))).toBe('invalid-argument');
    const asked = kindOf(oracle.timestamps(1));
    oracle.stop();
    expect(await bench.time.until(asked)).toBe('not-leader');
    expect(await kindOf(oracle.timestamps(1))).toBe('not-leader');
  });

  it('refuses the batch that it is confirming as soon as it stops', async () => {
    const bench = new Bench();
    let delayUs = 0;
    const oracle = await bench.started(() => [delayUs, 0]);
    delayUs = 30_000_000;
    const asked = kindOf(oracle.timestamps(1));
    await bench.time.advance(1_000_000);
    oracle.stop();
    expect(await bench.time.until(asked, 1)).toBe('not-leader');
  });

  it('confirms each batch with a read that began after the batch arrived', async () => {
    const bench = new Bench();
    let reads = 0;
    const oracle = await bench.started((call) => {
      if (call === 'range') reads++;
      return [1_000, 1_000];
    });
    reads = 0;
    const early = oracle.timestamps(1);
    await bench.time.advance(1_500);
    const late = oracle.timestamps(1);
    let lateAnswered = false;
    void late.then(() => (lateAnswered = true));
    expect(reads).toBe(1);
    await bench.time.until(early);
    expect(lateAnswered).toBe(false);
    await bench.time.until(late);
    expect(reads).toBe(2);
  });

  it('logs a higher bound before it runs out, however many timestamps are taken', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    const bounds = new Set<bigint>();
    for (let round = 0; round < 40; round++) {
      await bench.time.advance(200_000);
      const { first, count } = await bench.time.until(oracle.timestamps(TIMESTAMPS_MAX));
      expect(first + BigInt(count)).toBeLessThanOrEqual(bench.bound);
      bounds.add(bench.bound);
    }
    expect(bounds.size).toBeGreaterThan(3);
    expect(bounds.size).toBeLessThan(10);
  });

  it('answers at once after hours without a request', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    const { first: before } = await bench.time.until(oracle.timestamps(1));
    await bench.time.advance(3_600_000_000);
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect(Number((first - before) >> LOGICAL_BITS)).toBeGreaterThanOrEqual(3_600_000);
  });

  it('goes on with the bound it finds when the answer of its own write was lost', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    await bench.time.advance(60_000_000);
    let lost = 0;
    bench.store.fate = (call) => (call === 'transaction' && lost++ === 0 ? 'lost-reply' : 'answered');
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect([lost, first < bench.bound]).toEqual([1, true]);
  });

  it('answers unavailable, and later again, when the store does not answer', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    bench.store.fate = () => 'lost-request';
    expect(await bench.time.until(kindOf(oracle.timestamps(1)))).toBe('unavailable');
    bench.store.fate = () => 'answered';
    expect(await bench.time.until(kindOf(oracle.timestamps(1)))).toBe('answered');
  });

  it('starts above the bound of the one before, even when the wall clock went back', async () => {
    const bench = new Bench();
    const far = oracleCodec.encode({ holder: 'of yesterday', bound: 2_000_000_000_000n << LOGICAL_BITS });
    bench.store.put(oracleKey(), far);
    const oracle = await bench.started();
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect(first).toBeGreaterThan(2_000_000_000_000n << LOGICAL_BITS);
  });

  // Checks the invariant `time-keeps-moving`.
  // Invariant `time-keeps-moving`.
  it('keeps its time moving after a predecessor whose clock was a day ahead', async () => {
    const bench = new Bench();
    const bound = BigInt(bench.time.wallMs() + 86_400_000) << LOGICAL_BITS;
    bench.store.put(oracleKey(), oracleCodec.encode({ holder: 'hasty', bound }));
    const oracle = await bench.started();
    await bench.time.advance(60_000_000);
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect(Number((first - bound) >> LOGICAL_BITS)).toBeGreaterThan(20_000);
  });

  it('runs at half speed while it is far ahead of the wall clock, and then follows the wall clock', async () => {
    const bench = new Bench();
    const aheadMs = bench.time.wallMs() + 60_000;
    bench.store.put(oracleKey(), oracleCodec.encode({ holder: 'hasty', bound: BigInt(aheadMs) << LOGICAL_BITS }));
    const oracle = await bench.started();
    const msAfter = async (seconds: number): Promise<number> => {
      await bench.time.advance(seconds * 1_000_000);
      return Number((await bench.time.until(oracle.timestamps(1))).first >> LOGICAL_BITS);
    };
    expect([await msAfter(5), await msAfter(20)]).toEqual([aheadMs, aheadMs + 10_000]);
    expect(await msAfter(100)).toBe(bench.time.wallMs());
  });

  it('follows clocks that step ahead, and goes on at half speed when they step back', async () => {
    const bench = new Bench();
    const oracle = await bench.started();
    bench.time.stepWall(3_600_000);
    const peakMs = bench.time.wallMs();
    expect(oracle.clock()?.nextTs).toBe(BigInt(peakMs) << LOGICAL_BITS);
    bench.time.stepWall(-3_600_000);
    expect(oracle.clock()?.nextTs).toBe(BigInt(peakMs) << LOGICAL_BITS);
    await bench.time.advance(25_000_000);
    const { first } = await bench.time.until(oracle.timestamps(1));
    expect([Number(first >> LOGICAL_BITS), oracle.aheadMs(first)]).toEqual([peakMs + 10_000, 3_600_000 - 15_000]);
  });

  it('takes over only when it knows the time', async () => {
    const bench = new Bench();
    bench.isTimeKnown = false;
    const oracle = bench.oracle();
    oracle.start();
    await bench.time.advance(1_000_000);
    expect([oracle.holds, bench.bound]).toEqual([false, 0n]);
    bench.isTimeKnown = true;
    await bench.time.advance(50_000);
    expect(oracle.holds).toBe(true);
  });
});

// Checks the invariants `timestamps-strictly-increase` and `below-logged-bound`.
describe('a wall clock that jumps by an hour', () => {
  const HOUR_MS = 3_600_000;
  /** Test cases: wall-clock jumps for each of three successive oracles, in milliseconds. */
  it.each([
    [
      'ahead first',
      [
        [HOUR_MS, -HOUR_MS, HOUR_MS],
        [-HOUR_MS, HOUR_MS, -HOUR_MS],
        [HOUR_MS, -HOUR_MS],
      ],
    ],
    [
      'back first',
      [
        [-HOUR_MS, HOUR_MS, HOUR_MS],
        [-HOUR_MS, -HOUR_MS],
        [-HOUR_MS, HOUR_MS],
      ],
    ],
  ])('leaves timestamps growing, within a term and across two takeovers: %s', async (_, terms) => {
    const bench = new Bench();
    let before = 0n;
    const ask = async (oracle: TimestampOracle): Promise<void> => {
      const { first, count } = await bench.time.until(oracle.timestamps(10));
      expect(first).toBeGreaterThan(before);
      before = first + BigInt(count) - 1n;
      expect(before).toBeLessThan(bench.bound);
    };
    for (const jumps of terms) {
      const oracle = await bench.started();
      await ask(oracle);
      for (const jump of jumps) {
        bench.time.stepWall(jump);
        await ask(oracle);
        await bench.time.advance(2_000_000);
        await ask(oracle);
        expect(Number(before >> LOGICAL_BITS)).toBeGreaterThanOrEqual(bench.time.wallMs());
      }
      oracle.stop();
    }
    // One of the three takeovers happens while the wall clock is an hour behind the issued timestamps. The oracle must log one warning.
    expect(bench.warnings).toEqual(['timestamps run ahead of the wall clock; check its setting']);
  });
});

describe('two oracles', () => {
  it('leave the old one with nothing to hand out once the new one has taken over', async () => {
    const bench = new Bench();
    const old = await bench.started();
    const { first: before } = await bench.time.until(old.timestamps(1));
    const bound = bench.bound;
    const successor = await bench.started();
    old.stop();
    old.start();
    expect(await kindOf(old.timestamps(1))).toBe('not-leader');
    const { first } = await bench.time.until(successor.timestamps(1));
    expect(before < bound && first > bound).toBe(true);
  });

  it('tell the old one by its next confirmation, at the latest', async () => {
    const bench = new Bench();
    const old = await bench.started();
    await bench.started();
    expect(old.holds).toBe(true);
    expect(await bench.time.until(kindOf(old.timestamps(1)))).toBe('not-leader');
  });

  interface Answer {
    readonly sentAt: number;
    readonly answeredAt: number;
    readonly first: bigint;
    readonly last: bigint;
  }

  // Checks the invariants `timestamps-strictly-increase` and `below-logged-bound` with the answers that clients receive.
  it('never hand out a timestamp twice, nor one below what was answered before its request was sent', async () => {
    const steps = fc.array(
      fc.record({
        kind: fc.constantFrom('ask', 'ask', 'ask', 'ask', 'stop', 'start', 'start', 'wait'),
        oracle: fc.nat(1),
        us: fc.nat(2_000_000),
        count: fc.integer({ min: 1, max: TIMESTAMPS_MAX }),
      }),
      { minLength: 40, maxLength: 120 },
    );
    const delays = fc.iterator(fc.tuple(fc.nat(40_000), fc.nat(40_000)), { minLength: Infinity });
    const fates = fc.iterator(
      fc.constantFrom('answered', 'answered', 'answered', 'answered', 'lost-reply', 'lost-request' as const),
      { minLength: Infinity },
    );
    let answered = 0;
    let terms = 0;
    await fc.assert(
      fc.property(steps, delays, fates, async (script, lineDelays, storeFates) => {
        const bench = new Bench();
        bench.store.fate = () => storeFates.next().value as 'answered';
        const oracles = [0, 1].map(() => bench.oracle(() => lineDelays.next().value as Delays));
        const answers: Answer[] = [];
        let clock = 0;
        for (const oracle of oracles) oracle.start();
        for (const step of script) {
          const oracle = oracles[step.oracle];
          if (step.kind === 'start') oracle?.start();
          if (step.kind === 'stop') oracle?.stop();
          if (step.kind === 'ask') {
            const sentAt = clock++;
            oracle?.timestamps(step.count).then(
              ({ first, count }) => {
                answers.push({ sentAt, answeredAt: clock++, first, last: first + BigInt(count) - 1n });
              },
              (error: unknown) => expect(error).toBeInstanceOf(SynodError),
            );
          }
          await bench.time.advance(step.kind === 'wait' ? step.us : step.us % 100_000);
        }
        await bench.time.advance(10_000_000);
        for (const oracle of oracles) oracle.stop();
        for (const [index, a] of answers.entries()) {
          expect(a.last).toBeLessThan(bench.bound);
          for (const b of answers.slice(index + 1)) {
            expect(a.last < b.first || b.last < a.first).toBe(true);
            if (a.answeredAt < b.sentAt) expect(b.first).toBeGreaterThan(a.last);
          }
        }
        answered += answers.length;
        terms += new Set(answers.map(({ first }) => first >> (LOGICAL_BITS + 11n))).size > 1 ? 1 : 0;
      }),
      { numRuns: 60 },
    );
    // The checks above prove something only if many requests were answered and the holder of the oracle changed often.
    expect(answered).toBeGreaterThan(100);
    expect(terms).toBeGreaterThan(20);
  });
});

it('hands out far less than a window between two writes of the bound', () => {
  expect(BigInt(ORACLE_DEFAULTS.windowMs) << LOGICAL_BITS).toBeGreaterThan(BigInt(TIMESTAMPS_MAX) * 1_000n);
});

it.each([
  ['differs', 0, false],
  ['unknown', 86_400_000, false],
  ['unknown', 0, true],
  ['confirmed', 86_400_000, true],
] as const)(
  'with a record that is %s and %d ms ahead, a new oracle takes over: %s',
  async (confirmation, aheadMs, holds) => {
    const bench = new Bench();
    const bound = BigInt(bench.time.wallMs() + aheadMs) << LOGICAL_BITS;
    const value = oracleCodec.encode({ holder: 'earlier', bound });
    await bench.store.transaction({ compare: [], success: [{ kind: 'put', key: oracleKey(), value }], failure: [] });
    bench.confirmation = confirmation;
    const oracle = bench.oracle();
    oracle.start();
    await bench.time.advance(1_000_000);
    expect([oracle.holds, bench.bound > bound]).toEqual([holds, holds]);
  },
);
