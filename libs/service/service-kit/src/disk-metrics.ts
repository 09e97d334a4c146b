import { statfs } from 'node:fs/promises';
import { type Disk, type DiskFile, spaceOf, systemClock } from '@synod/runtime';
import type { MetricSet } from './metric-set';

interface Histogram {
  observe(seconds: number): void;
}

/** Upper limits of the buckets for syncs, in seconds. A sync of more than a second causes elections. */
const SYNC_BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];

/** Exports the size and the free space of the file system that holds a data folder. */
export function exposeSpace(metrics: MetricSet, folder: string): void {
  const gauge = (name: string, help: string, figure: 'freeBytes' | 'totalBytes'): void =>
    metrics.gauge(name, help, [], async () => {
      // A failing disk must not hide the other metrics.
      const system = await statfs(folder).catch(() => undefined);
      return system === undefined ? [] : [{ labels: {}, value: spaceOf(system)[figure] }];
    });
  gauge('synod_filesystem_free_bytes', "Free bytes on the data folder's file system.", 'freeBytes');
  gauge('synod_filesystem_size_bytes', "Size of the data folder's file system.", 'totalBytes');
}

/**
 * Wraps a disk so that it records the duration of each durable write as a metric. Every acknowledged request waits for such a write.
 * @param others further histograms for the same durations
 */
export function timedDisk(disk: Disk, metrics: MetricSet, ...others: readonly Histogram[]): Disk {
  const help = 'Time until a write of the log was durable.';
  const histograms = [metrics.histogram('synod_wal_sync_seconds', help, SYNC_BUCKETS), ...others];
  return {
    open: async (name, options) => {
      const file = await disk.open(name, options);
      return options?.durable === true ? timedFile(file, histograms) : file;
    },
    list: (folder) => disk.list(folder),
    makeFolder: (folder) => disk.makeFolder(folder),
    remove: (name) => disk.remove(name),
    rename: (from, to) => disk.rename(from, to),
    syncDirectory: (folder) => disk.syncDirectory(folder),
  };
}

function timedFile(file: DiskFile, histograms: readonly Histogram[]): DiskFile {
  return {
    size: () => file.size(),
    read: (offset, length) => file.read(offset, length),
    readInto: (offset, target) => file.readInto(offset, target),
    write: async (offset, bytes) => {
      const startedUs = systemClock.monotonicUs();
      await file.write(offset, bytes);
      const seconds = (systemClock.monotonicUs() - startedUs) / 1_000_000;
      for (const histogram of histograms) histogram.observe(seconds);
    },
    truncate: (size) => file.truncate(size),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}
