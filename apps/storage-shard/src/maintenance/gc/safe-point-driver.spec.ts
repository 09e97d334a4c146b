import { DEFAULT_SETTINGS } from '@synod/metadata';
import { ManualTime } from '@synod/metadata/testing';
import { silentLog } from '@synod/runtime';
import { spanOf } from '../../state/rows/timestamps';
import { SafePointDriver } from './safe-point-driver';

const SHARDS = 200;

it('idle shards take turns, and the horizon never passes the last answer of any shard', async () => {
  const time = new ManualTime();
  const settled = Array.from({ length: SHARDS }, () => 0n);
  const asked: number[] = [];
  let [nowTs, horizon, overtakes] = [spanOf(3_600_000), 0n, 0];
  const store = { settings: DEFAULT_SETTINGS };
  const node = {
    replicas: { hosts: new Map([[0, { leads: true }]]) },
    routing: { shardCount: SHARDS, store, readMap: () => Promise.resolve() },
    timestamps: { next: () => Promise.resolve((nowTs += spanOf(30_000))) },
  };
  const driver = new SafePointDriver({ clock: time, log: silentLog }, node, {
    send: (request) => {
      if (request.kind !== 'raise-floor') throw new Error(request.kind);
      const { shard, safePoint } = request;
      ({ horizon } = request);
      if (settled.some((ts) => ts < horizon)) overtakes++;
      asked.push(shard);
      settled[shard] = safePoint;
      return Promise.resolve({
        kind: 'floor',
        safePoint,
        settledTs: safePoint,
        cutoverTs: 1n,
        idle: shard > 0,
      } as never);
    },
  });
  const cycle = async (): Promise<Set<number>> => {
    driver.tick();
    await time.advance(30_000_000);
    return new Set(asked.splice(0));
  };
  await cycle();
  expect((await cycle()).size).toBe(SHARDS);
  const first = settled[0]!;
  for (let count = 0; count < 8; count++) expect((await cycle()).size).toBe(1 + 32);
  expect(horizon).toBeGreaterThan(first);
  driver.askSoon([190]);
  expect(await cycle()).toContain(190);
  expect(overtakes).toBe(0);
});

// Invariant `horizon-respects-locks`.
it('the horizon waits for an old transaction at the child of a split', async () => {
  const time = new ManualTime();
  // Shards 0 and 1 are hashed, shard 2 is the first shard of the collections, and shard 3 is its child.
  const [map, settled] = [{ hashedCount: 2 }, [900n, 900n, 900n, 5n]];
  const store = { settings: DEFAULT_SETTINGS };
  const node = {
    replicas: { hosts: new Map([[0, { leads: true }]]) },
    routing: { shardCount: settled.length, map, store, readMap: () => Promise.resolve() },
    timestamps: { next: () => Promise.resolve(spanOf(3_600_000)) },
  };
  let horizon = 0n;
  const driver = new SafePointDriver({ clock: time, log: silentLog }, node, {
    send: (request) => {
      if (request.kind !== 'raise-floor') throw new Error(request.kind);
      const { shard, safePoint } = request;
      ({ horizon } = request);
      return Promise.resolve({
        kind: 'floor',
        safePoint,
        settledTs: settled[shard]!,
        cutoverTs: 1n,
        idle: false,
      } as never);
    },
  });
  const runCycles = async (): Promise<void> => {
    for (let count = 0; count < 4; count++) {
      driver.tick();
      await time.advance(60_000_000);
    }
  };
  await runCycles();
  expect(horizon).toBe(5n);
  settled[3] = 900n;
  await runCycles();
  expect(horizon).toBe(900n);
});
