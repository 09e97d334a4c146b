import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Disk, openDisk, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';
import { uniform } from '../store/keys';

const VALUE = Buffer.alloc(1_000, 'x');
const PUTS_PER_FLUSH = 4_000;
const FULL_SHARE = 0.8;
/** Share of the rows that are overwritten before the measurement, and again during it. Either part would fill the disk. */
const OVERWRITTEN_SHARE = 0.25;

/** Returns the bytes that the engine writes for each byte of random overwrites. The engine is told that its data fills 80% of the disk. */
export async function writeAmplification(rows: number): Promise<number> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-bench-'));
  const { disk, bytes } = counting(openDisk(folder));
  let capacityBytes = Infinity;
  const freeBytes = async (): Promise<number> => capacityBytes - bytes.used;
  const store = await TableStore.open({ disk, timers: systemTimers, folder: 'tables', freeBytes });
  const write = async (count: number, indexOf: (put: number) => number): Promise<number> => {
    const before = bytes.written;
    for (let first = 0; first < count; first += PUTS_PER_FLUSH) {
      store.transaction((transaction) => {
        for (let put = first; put < Math.min(count, first + PUTS_PER_FLUSH); put++)
          transaction.put(keyOf(indexOf(put)), VALUE);
      });
      await store.flush();
      // Merges that lag would write less, at the price of the free space.
      await store.settle();
    }
    return (bytes.written - before) / (count * (keyOf(0).length + VALUE.length));
  };
  try {
    await write(rows, (put) => put);
    capacityBytes = bytes.used / FULL_SHARE;
    await write(OVERWRITTEN_SHARE * rows, uniform(rows));
    return await write(OVERWRITTEN_SHARE * rows, uniform(rows));
  } finally {
    await store.close();
    rmSync(folder, { recursive: true });
  }
}

function keyOf(index: number): Buffer {
  return Buffer.from(`row/${String(index).padStart(12, '0')}`);
}

/** Counts the bytes that are written to a disk, and the size of its files. */
function counting(inner: Disk): { disk: Disk; bytes: { written: number; used: number } } {
  const bytes = { written: 0, used: 0 };
  const sizes = new Map<string, number>();
  const resize = (name: string, size: number): void => {
    bytes.used += size - (sizes.get(name) ?? 0);
    sizes.set(name, size);
  };
  const open: Disk['open'] = async (name, options) => {
    const file = await inner.open(name, options);
    const write = file.write.bind(file);
    file.write = (offset, data) => {
      bytes.written += data.length;
      resize(name, offset + data.length);
      return write(offset, data);
    };
    return file;
  };
  return { bytes, disk: { ...inner, open, remove: (name) => inner.remove(name).then(() => resize(name, 0)) } };
}
