import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ClassicLevel } from 'classic-level';
import { openDisk, type PointStore, readRange, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';
import { table, whole } from '../measure';

const VALUE = Buffer.alloc(100, 'x');
const PUTS_PER_FLUSH = { load: 100_000, measured: 5_000 };
const READS = 50_000;
const RANGES = 3_000;
const RANGE_ROWS = 20;

/** Storage engine without a cluster. */
interface Engine {
  /** Writes the keys from `first` on, and waits until they are durable. */
  write(first: number, count: number): Promise<void>;
  get(key: Buffer): Buffer | undefined;
  /** Reads `RANGE_ROWS` rows from a key on. */
  range(key: Buffer, reverse: boolean): Promise<unknown>;
  close(): Promise<void>;
}

const ENGINES: Readonly<Record<string, (folder: string) => Promise<Engine>>> = {
  tables: async (folder) =>
    engineOf(await TableStore.open({ disk: openDisk(folder), timers: systemTimers, folder: 'tables' })),
  'classic-level': openLevel,
};

/** Loads each engine with random keys, adds half as many again in small flushes, and then reads. Counts the time of all threads. */
export async function engineArea(say: (text: string) => void, keys: number): Promise<string> {
  const rows = [['engine', 'put µs', 'bytes written', 'get µs', 'miss µs', 'range µs', 'backwards µs']];
  for (const [name, open] of Object.entries(ENGINES)) {
    say(`${name}: ${whole(keys)} keys`);
    const folder = mkdtempSync(path.join(tmpdir(), 'synod-bench-'));
    const engine = await open(folder);
    try {
      rows.push([name, ...(await measure(engine, keys))]);
    } finally {
      await engine.close();
      rmSync(folder, { recursive: true });
    }
  }
  return table(rows);
}

async function measure(engine: Engine, keys: number): Promise<string[]> {
  const { load, measured } = PUTS_PER_FLUSH;
  for (let first = 0; first < keys; first += load) await engine.write(first, Math.min(load, keys - first));
  const flushes = Math.ceil(keys / 2 / measured);
  const before = writtenBytes();
  const flushUs = await cpuUs(flushes, (flush) => engine.write(keys + flush * measured, measured));
  const bytes = (writtenBytes() - before) / (flushes * measured);
  const anyKey = (): Buffer => keyOf(Math.floor(Math.random() * keys));
  const reads = [
    await cpuUs(READS, () => engine.get(anyKey())),
    await cpuUs(READS, (index) => engine.get(keyOf(2 * keys + index))),
    await cpuUs(RANGES, () => engine.range(anyKey(), false)),
    await cpuUs(RANGES, () => engine.range(anyKey(), true)),
  ];
  return [(flushUs / measured).toFixed(1), whole(bytes), ...reads.map((us) => us.toFixed(1))];
}

/** Returns the mean processor time of a call. */
async function cpuUs(count: number, call: (index: number) => unknown): Promise<number> {
  const before = process.cpuUsage();
  for (let index = 0; index < count; index++) await call(index);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

/** Returns a key of 16 bytes. Consecutive numbers give keys in random order. */
function keyOf(index: number): Buffer {
  const key = Buffer.allocUnsafe(16).fill(2);
  key.writeInt32BE(Math.imul(index, 0x9e37_79b1), 4);
  key.writeUInt32BE(index, 12);
  return key;
}

/** Returns the bytes that this process has sent to the disk; NaN outside Linux. */
function writtenBytes(): number {
  const file = '/proc/self/io';
  return existsSync(file) ? Number(/^write_bytes: (\d+)/m.exec(readFileSync(file, 'utf8'))?.[1]) : NaN;
}

function engineOf(store: PointStore): Engine {
  return {
    write: (first, count) => {
      store.transaction((transaction) => {
        for (let index = first; index < first + count; index++) transaction.put(keyOf(index), VALUE);
      });
      return store.flush();
    },
    get: (key) => store.get(key),
    range: (key, reverse) => {
      const bounds = reverse ? { start: Buffer.of(0), end: key } : { start: key, end: Buffer.of(0xff) };
      return readRange(store, { ...bounds, reverse, limit: RANGE_ROWS });
    },
    close: () => store.close(),
  };
}

async function openLevel(folder: string): Promise<Engine> {
  const settings = { keyEncoding: 'buffer', valueEncoding: 'buffer', compression: false, writeBufferSize: 32 << 20 };
  const db = new ClassicLevel<Buffer, Buffer>(folder, { ...settings, maxOpenFiles: 4_000 });
  await db.open();
  return {
    write: (first, count) => {
      const batch = db.batch();
      for (let index = first; index < first + count; index++) batch.put(keyOf(index), VALUE);
      return batch.write({ sync: true });
    },
    get: (key) => db.getSync(key),
    range: (key, reverse) => db.iterator({ [reverse ? 'lt' : 'gte']: key, reverse, limit: RANGE_ROWS }).all(),
    close: () => db.close(),
  };
}
