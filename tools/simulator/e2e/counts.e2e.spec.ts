import type { Counts } from '../src/counts/counts-main';
import { LAYOUTS, type RoundTripCounts } from '../src/counts/round-trips';
import { expectToScale, printed } from './printed-counts';

type Limits = readonly [number, number, number, number, number, number, number];

/** Time after which the program counts as hung. Without V8's optimizers, it needs about 80 s of a processor. */
const UNOPTIMIZED_HANG_MS = 400_000;
const KINDS = ['wakeUps', 'turns', 'batches', 'messages', 'syncs', 'promises', 'buffers'] as const;

/**
 * Work that one operation may cost, in the order of `KINDS`. Each limit lies at most about a tenth above the count that `npm run counts` prints.
 * Lower a limit when the count falls.
 */
const LIMITS: Readonly<Record<string, Partial<Record<keyof Counts['services'], Limits>> & Counts['code']>> = {
  'put, 1 in flight': {
    client: [1.2, 2.2, 1.1, 1.1, 0, 24, 4.5],
    storage: [12, 20, 8.4, 11, 3.3, 110, 70],
    consensus: [2.5, 2.5, 2.4, 2.4, 0.046, 7.3, 11],
    calls: 4740,
    closures: 229,
  },
  'put, 16 in flight': {
    client: [0.23, 0.3, 0.22, 0.72, 0, 19, 2.7],
    storage: [2, 3.5, 1.5, 4.1, 0.48, 24, 33],
    consensus: [0.47, 0.46, 0.46, 0.46, 0.033, 1.3, 1.4],
    calls: 2460,
    closures: 99.1,
  },
  'put, 16 in flight, 8 processes': {
    client: [1.1, 2.2, 1.1, 1.1, 0, 23, 4.4],
    storage: [4.5, 7.1, 3.4, 5.5, 0.9, 41, 45],
    consensus: [0.88, 0.9, 0.87, 0.87, 0.037, 2.8, 3.6],
    calls: 3350,
    closures: 141,
  },
  'put, 256 in flight': {
    client: [0.043, 0.082, 0.042, 0.093, 0, 7.8, 2.3],
    storage: [0.13, 0.22, 0.095, 0.37, 0.054, 1.9, 15],
    consensus: [0.066, 0.12, 0.067, 0.067, 0.031, 0.21, 0.13],
    calls: 722,
    closures: 14.7,
  },
  'get, 16 in flight': {
    client: [0.23, 0.34, 0.22, 0.91, 0, 21, 1.8],
    storage: [0.23, 0.23, 0.22, 0.92, 0.03, 5.6, 2.1],
    consensus: [0.036, 0.038, 0.036, 0.037, 0.031, 0.058, 0.13],
    calls: 460,
    closures: 23.2,
  },
  'transfer, 1 in flight': {
    client: [6.3, 6.6, 5.5, 7.3, 0, 130, 29],
    storage: [27, 39, 18, 27, 6.9, 270, 310],
    consensus: [5.9, 6.4, 5.8, 5.9, 0.2, 20, 39],
    coordinator: [3.7, 6.4, 4.3, 4.3, 0, 45, 15],
    calls: 15800,
    closures: 708,
  },
  'transfer, 32 in flight': {
    client: [0.37, 0.46, 0.29, 3.4, 0, 110, 11],
    storage: [2.7, 4.3, 2, 11, 0.59, 99, 230],
    consensus: [0.52, 0.54, 0.52, 0.52, 0.036, 1.6, 2],
    coordinator: [0.31, 0.49, 0.41, 4.2, 0, 42, 6.9],
    calls: 9390,
    closures: 391,
  },
  'transfer among 10 accounts, 32 in flight': {
    client: [1.5, 1.5, 1.2, 4.3, 0, 200, 31],
    storage: [4.7, 7.6, 3.7, 9.3, 1.2, 110, 94],
    consensus: [0.62, 0.66, 0.61, 0.62, 0.012, 2.1, 2.6],
    coordinator: [0.59, 0.64, 0.51, 1.1, 0, 11, 2.9],
    calls: 6800,
    closures: 440,
  },
  'coordination.put, 16 in flight': {
    client: [0.11, 0.17, 0.093, 0.093, 0, 11, 2.6],
    consensus: [0.97, 1.7, 0.77, 0.8, 0.23, 6.8, 58],
    calls: 1260,
    closures: 53.6,
  },
  'order after splits, 16 in flight': {
    client: [1.6, 2.2, 1.5, 5.7, 0, 440, 140],
    storage: [6.5, 9.8, 4.5, 16, 1.6, 240, 1000],
    coordinator: [0.85, 1.5, 1.1, 9.2, 0, 93, 59],
    calls: 28400,
    closures: 1190,
  },
};

/** Round trips that a call may take across three zones. */
const ROUND_TRIPS = {
  put: 3.2,
  'put, 200 a second': 3.3,
  get: 1.1,
  'get, 200 a second': 1.1,
  page: 2.2,
  transfer: 7.3,
  'transfer, 40 a second': 7.5,
  'order after splits': 8.3,
  'record insert': 3.2,
  'record get': 1.1,
  'page of an index': 1.1,
  'findOne by a unique index': 1.1,
  // The client may have chosen a follower. In etcd, a get under load then takes four.
  'coordination.put': 3.2,
  'coordination.put, 200 a second': 3.2,
  'coordination.get': 3.2,
  'coordination.get, 200 a second': 3.6,
};
const WITH_LEASE = {
  ...ROUND_TRIPS,
  put: 2.2,
  'record insert': 2.2,
  'put, 200 a second': 2.3,
  transfer: 5.3,
  'transfer, 40 a second': 5.5,
  'order after splits': 6.3,
};

it('an operation on a collection costs about the same with 36 shards on 9 nodes', () =>
  expectToScale('36 shards on 9 nodes'));

it('writes after a split stay within their round trips', async () => {
  const { 'writes after a split': counted } = await printed<RoundTripCounts>('writes after a split');
  const limits = {
    insert: 5.3,
    'insert, 16 in flight': 5.3,
    'indexed update': 6.3,
    'indexed update, 16 in flight': 6.3,
    'one record, 16 in flight': 4.3,
    'failed operations': 0,
  };
  expect(Object.entries(limits).filter(([load, limit]) => !(counted![load]! <= limit))).toEqual([]);
});

describe('the round trips of one operation', () => {
  let counts: Record<string, RoundTripCounts>;

  beforeAll(async () => {
    counts = await printed('round trips');
  });

  it.each(Object.entries(LAYOUTS))('stay within their limits: %s', (name, { roundTripUs, isLeased }) => {
    const counted = counts[name]!;
    const all = Object.entries(isLeased ? WITH_LEASE : ROUND_TRIPS).map(([load, limit]) => ({
      load,
      limit,
      count: counted[load]!,
    }));
    expect(all.filter(({ count, limit }) => !(count >= 1 && count <= limit))).toEqual([]);
    expect(counted['transfers among 10 accounts in a second']).toBeGreaterThanOrEqual((10 * 35_000) / roundTripUs);
    // At 300 ms, the queue of 32 transfers among ten accounts takes about as long as a transaction may.
    if (roundTripUs < 300_000) expect(counted['failed operations']).toBe(0);
  });
});

describe('the work for one operation', () => {
  let counts: Record<string, Counts>;

  beforeAll(async () => {
    counts = await printed('in flight', { withinMs: UNOPTIMIZED_HANG_MS });
  }, UNOPTIMIZED_HANG_MS);

  it.each(Object.entries(LIMITS))('stays within its limits: %s', (load, { calls, closures, ...services }) => {
    const { code, services: counted } = counts[load] as Counts;
    const all = Object.entries(services).flatMap(([service, limits]) =>
      KINDS.map((kind, index) => ({
        what: `${kind} of ${service}`,
        count: counted[service as keyof typeof services][kind],
        limit: limits[index] as number,
      })),
    );
    all.push({ what: 'calls', count: code.calls, limit: calls });
    all.push({ what: 'closures', count: code.closures, limit: closures });
    expect(all.filter(({ count, limit }) => !(count <= limit))).toEqual([]);
  });

  it('includes all that the protocol needs for a lone put', () => {
    const { services, code } = counts['put, 1 in flight'] as Counts;
    const least = { client: [1, 1, 0], storage: [7, 5, 2], consensus: [2, 2, 0] };
    for (const [service, [wakeUps = 0, batches = 0, syncs = 0]] of Object.entries(least)) {
      const work = services[service as keyof typeof least];
      expect(work.wakeUps).toBeGreaterThanOrEqual(wakeUps);
      expect(work.batches).toBeGreaterThanOrEqual(batches);
      expect(work.syncs).toBeGreaterThanOrEqual(syncs);
      expect(Math.min(work.turns, work.promises, work.buffers)).toBeGreaterThanOrEqual(1);
    }
    expect(Math.min(code.calls, code.closures)).toBeGreaterThanOrEqual(1);
  });
});
