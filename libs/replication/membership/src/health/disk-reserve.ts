import { invariant } from '@synod/invariant';
import type { Log } from '@synod/runtime';

/**
 * Extra free space that a full disk must regain before it accepts data again, as a fraction of the reserved space.
 * This margin keeps the disk from switching back and forth between full and usable.
 */
const MARGIN_PART = 0.25;
const MARGIN_BYTES_MAX = 64 * 2 ** 20;

/**
 * Disk space that a node keeps free, because even deleting data needs space.
 * Invariant `reserve-is-for-making-room`: while the free space is below the reserve, the node rejects requests that add data.
 */
export class DiskReserve {
  private free = Infinity;

  constructor(
    private readonly gauge: { freeBytes(): Promise<number> },
    readonly reserveBytes: number,
    private readonly log: Log,
  ) {}

  /** Estimated free disk space in bytes: the last measurement, minus the space allocated since. */
  get freeBytes(): number {
    return this.free;
  }

  get isInUse(): boolean {
    return !this.fits(0);
  }

  get hasRoomAgain(): boolean {
    return this.fits(Math.min(MARGIN_PART * this.reserveBytes, MARGIN_BYTES_MAX));
  }

  fits(bytes: number): boolean {
    return this.free - bytes >= this.reserveBytes;
  }

  /** Subtracts a write's size from the estimated free space. The caller must have checked that the write fits. */
  take(bytes: number): void {
    this.free -= bytes;
    invariant(!this.isInUse, 'reserve-is-for-making-room', () => `${this.free} bytes left`);
  }

  /** Measures the free space. If the file system does not answer, the previous estimate stays in use. */
  async measure(): Promise<void> {
    try {
      this.free = await this.gauge.freeBytes();
    } catch (error) {
      this.log.warn('the free space of the data folder cannot be read', { error: String(error) });
    }
  }
}
