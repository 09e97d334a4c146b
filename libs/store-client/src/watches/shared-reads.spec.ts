import { ManualTime } from '@synod/metadata/testing';
import { type Call, SynodError, UNLIMITED } from '@synod/runtime';
import * as fc from 'fast-check';
import { SharedReads } from './shared-reads';

/** Returns reads over a history with one change at each timestamp. A read covers ten timestamps at most, and fails below `floorTs`. */
function aGroup({ floorTs = 0n, value = Buffer.alloc(1) } = {}) {
  const time = new ManualTime();
  const calls: Call[] = [];
  const reads = new SharedReads({ clock: time, timers: time }, (position) => ({
    position,
    async next(throughTs, call) {
      calls.push(call);
      await Promise.resolve();
      if (this.position < floorTs) throw new SynodError('expired', 'too old');
      const length = Math.min(10, Number(throughTs - this.position));
      return Array.from({ length }, () => ({ key: value, value, version: ++this.position }));
    },
  }));
  const watch = (position: bigint) => {
    const reader = { position, isNew: true };
    reads.readers.add(reader);
    const seen: bigint[] = [];
    return async (throughTs: bigint, call = UNLIMITED) => {
      while (reader.position < throughTs)
        seen.push(...(await reads.next(reader, throughTs, call)).map(({ version }) => version));
      return seen;
    };
  };
  return { calls, watch, time };
}

it('watches with different starting points share one read, and each sees only its own changes', async () => {
  const { calls, watch } = aGroup();
  expect(await Promise.all([1n, 2n, 3n].map(watch).map((read) => read(4n)))).toEqual([[2n, 3n, 4n], [3n, 4n], [4n]]);
  expect(calls).toHaveLength(1);
});

it.each([
  [1, 5],
  [1 << 20, 10],
])('with values of %i bytes, a watch and one that follows it later make %i reads', async (bytes, count) => {
  const { calls, watch } = aGroup({ value: Buffer.alloc(bytes) });
  const [quick, slow] = [watch(0n), watch(0n)];
  expect(await quick(50n)).toEqual(await slow(50n));
  expect(calls).toHaveLength(count);
});

it('a crowd of watches receives its changes over several turns of the event loop', async () => {
  const { watch, time } = aGroup();
  let done = 0;
  for (let count = 0; count < 1_000; count++) void watch(0n)(10n).then(() => done++);
  await new Promise(setImmediate);
  expect(done).toBe(820);
  await time.settle();
  expect(done).toBe(1_000);
});

it('the expiry of one watch ends no other', async () => {
  const { watch } = aGroup({ floorTs: 5n });
  expect(await Promise.allSettled([watch(1n)(8n), watch(7n)(8n)])).toMatchObject([
    { reason: { kind: 'expired' } },
    { value: [8n] },
  ]);
});

it.each([
  [0, true],
  [1, false],
])('if %i other watches wait, an abort cancels their read: %s', async (others, isCancelled) => {
  const { calls, watch } = aGroup();
  const aborted = watch(0n)(1n, { ...UNLIMITED, signal: AbortSignal.abort() });
  const ends = await Promise.allSettled([aborted, ...Array.from({ length: others }, () => watch(0n)(1n))]);
  expect(ends.filter(({ status }) => status === 'fulfilled')).toHaveLength(others);
  expect(calls.map(({ signal }) => signal?.aborted)).toEqual([isCancelled]);
});

it('watches at any positions and paces see each later change once, in order', () => {
  const ts = fc.bigInt({ min: 0n, max: 60n });
  return fc.assert(
    fc.property(fc.array(fc.tuple(ts, fc.array(ts)), { minLength: 1 }), async (plans) => {
      const { watch } = aGroup();
      const checks = plans.map(async ([start, stops]) => {
        const read = watch(start);
        for (const stop of stops) await read(stop);
        expect(await read(60n)).toEqual(Array.from({ length: Number(60n - start) }, (_, at) => start + BigInt(at + 1)));
      });
      await Promise.all(checks);
    }),
  );
});
