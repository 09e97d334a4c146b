import type { StorageGauge } from '../../../../apps/consensus/src/alarms/quota';

/** Free space on the simulated file system of one machine. */
export class SimGauge implements StorageGauge {
  private free = Infinity;
  /** Virtual time at which the disk ran low on space; undefined while it has enough. */
  fullSince: number | undefined;

  usage(): { readonly fileBytes: number; readonly inUseBytes: number } {
    return { fileBytes: 0, inUseBytes: 0 };
  }

  freeBytes(): Promise<number> {
    return Promise.resolve(this.free);
  }

  fill(now: number, freeBytes: number): void {
    this.free = freeBytes;
    this.fullSince = now;
  }

  empty(): void {
    this.free = Infinity;
    this.fullSince = undefined;
  }
}
