// Invariant `turns-stay-short`. The real store and scheduler run on a disk whose blocking reads take 1 ms of a counted clock.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NewestValue } from '@synod/messages';
import { type Disk, openDisk, Scheduler, silentLog, systemTimers, type Work } from '@synod/runtime';
import { sizesWithCache, TableStore } from '@synod/table-engine';
import { listAtNode } from '../../requests/kinds/list';
import { prefixOf } from '../../state/shard-groups';
import { scanOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

const KEYS = Array.from({ length: 600 }, (_, index) => Buffer.from(`0/${1_000 + index}`));
/** Each value of 500 bytes or more gets a block of its own. */
const SIZES = { ...sizesWithCache(), blockBytes: 512, residentBytes: 0 };
const READ_TS = 1_000_000n;

let root: string;
let bench: ShardBench;
let store: TableStore;
let work: Work;
let reads: { blocking: number; background: number };

beforeEach(() => (root = mkdtempSync(join(tmpdir(), 'synod-cold-'))));
afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

/** Writes all keys, and gives the leader a store that has none in memory. A store without a clock never notices that its disk is `slow`. */
async function restartWith(valueBytes: number, kind: 'cold' | 'slow' | 'warm'): Promise<Buffer[]> {
  bench = new ShardBench(1);
  const { stateMachine } = bench.host(0);
  const { versions } = stateMachine.rows.keys;
  const values = KEYS.map((key) => Buffer.alloc(valueBytes, key));
  const disk = openDisk(root);
  const options = { disk, timers: systemTimers, folder: 't', sizes: SIZES };
  store = await TableStore.open(options);
  store.transaction((to) =>
    KEYS.forEach((key, at) => versions.put(to, key, BigInt(1 + ((at * 77) % KEYS.length)), values[at])),
  );
  await store.close();
  const pageCache = new Set<string>();
  const open: Disk['open'] = async (name, mode) => {
    const file = await disk.open(name, mode);
    const [read, readInto] = [file.read.bind(file), file.readInto.bind(file)];
    file.read = (offset, length) => {
      reads.background++;
      return read(offset, length).finally(() => pageCache.add(`${name}@${offset}`));
    };
    file.readInto = (offset, target) => {
      if (kind !== 'warm' && !pageCache.has(`${name}@${offset}`)) reads.blocking++;
      pageCache.add(`${name}@${offset}`);
      return readInto(offset, target);
    };
    return file;
  };
  reads = { blocking: 0, background: 0 };
  const clock = bench.time;
  clock.monotonicUs = () => 1_000 * reads.blocking;
  const scheduler = new Scheduler({ clock, timers: systemTimers, log: silentLog });
  const slowDisk = Object.assign(Object.create(disk) as Disk, { open });
  store = await TableStore.open({ ...options, disk: slowDisk, scheduler, ...(kind !== 'slow' && { clock }) });
  stateMachine.load(prefixOf(0), store);
  const task = { lane: 'read', bytes: 0, flow: 0, patienceUs: Infinity, isAbandoned: () => false } as const;
  work = { slice: () => scheduler.slice(task) };
  jest.spyOn(bench.host(0).leadership, 'barrier').mockResolvedValue(undefined);
  return values;
}

const nextTurn = (): Promise<void> => new Promise((resolve) => systemTimers.after(0, resolve));

/** Asks for the remaining keys until all are answered, as a client does. */
async function getAll(get: (keys: Buffer[]) => Promise<{ values: readonly NewestValue[] }>): Promise<NewestValue[]> {
  const values: NewestValue[] = [];
  for (; values.length < KEYS.length; await nextTurn()) values.push(...(await get(KEYS.slice(values.length))).values);
  return values;
}

const get = (keys: Buffer[]) => bench.host(0).reads.get({ kind: 'get', shard: 0, keys, wait: false }, work);

const noticeColdDisk = () => get(KEYS.slice(-8));

async function list(reverse: boolean): Promise<readonly NewestValue[]> {
  const request = {
    ...scanOf(0, '0/', '00', READ_TS, 1_000),
    kind: 'list',
    otherShards: [],
    reverse,
    keysOnly: false,
  } as const;
  const { rows } = await listAtNode(new Map([[0, bench.host(0)]]), request, work);
  return reverse ? rows.toReversed() : rows;
}

const REQUESTS = {
  get: () => getAll(get),
  'recent get': () =>
    getAll((keys) => bench.host(0).replicaReads.get({ kind: 'get-recent', shard: 0, keys, maxAgeUs: 1 })),
  read: async () =>
    (await bench.host(0).reads.read({ kind: 'read', shard: 0, keys: KEYS, readTs: READ_TS }, work)).values,
  list: () => list(false),
  'reverse list': () => list(true),
};
type Name = keyof typeof REQUESTS;

/** Checks the answer to a request, and returns the highest number of blocking reads in one turn of the event loop. */
async function longestTurn(name: Name, expected: readonly Buffer[]): Promise<number> {
  let [most, before, isDone] = [0, reads.blocking, false];
  const answer = REQUESTS[name]().finally(() => (isDone = true));
  while (!isDone) {
    await nextTurn();
    [most, before] = [Math.max(most, reads.blocking - before), reads.blocking];
  }
  expect((await answer).map((found) => found !== 'locked' && String(found.value))).toEqual(expected.map(String));
  return most;
}

describe.each([500, 1_000])('with values of %d bytes', (valueBytes) => {
  it.each(Object.keys(REQUESTS) as Name[])('a %s leaves most reads of a cold disk to other threads', async (name) => {
    const most = await longestTurn(name, await restartWith(valueBytes, 'cold'));
    // The store notices the cold disk only during the first slice.
    expect(most).toBeLessThanOrEqual(16);
    expect(reads.blocking).toBeLessThan(KEYS.length / 8);
  });

  it.each(['get', 'recent get', 'read'] as const)(
    'a %s ends its slices by time if nothing is prefetched',
    async (name) => {
      expect(await longestTurn(name, await restartWith(valueBytes, 'slow'))).toBeLessThanOrEqual(20);
      expect(reads.blocking).toBeGreaterThanOrEqual(KEYS.length);
    },
  );
});

it('a get prefetches few values that do not fit into its answer', async () => {
  await restartWith(64 << 10, 'cold');
  await noticeColdDisk();
  reads.background = 0;
  expect((await get(KEYS)).values).toHaveLength(16);
  expect(reads.background).toBeGreaterThan(14);
  expect(reads.background).toBeLessThan(3 * 16);
});

it('a get on a warm disk answers all keys at once, and prefetches nothing', async () => {
  await restartWith(1_000, 'warm');
  const snapshot = jest.spyOn(store, 'snapshot');
  expect((await get(KEYS)).values).toHaveLength(KEYS.length);
  expect(snapshot).not.toHaveBeenCalled();
});

it.each(['get', 'read'] as const)('a %s fails if its leader is deposed during the prefetch', async (name) => {
  await restartWith(500, 'cold');
  await noticeColdDisk();
  const answer = REQUESTS[name]();
  await nextTurn();
  bench.group(0).depose();
  await expect(answer).rejects.toMatchObject({ kind: 'not-leader' });
});
