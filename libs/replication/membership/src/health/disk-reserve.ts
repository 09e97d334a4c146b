import { invariant } from '@synod/invariant';
import type { Log } from '@synod/runtime';

/** Free space above the reserve that ends a shortage, as a fraction of the reserve. The margin prevents flapping. */
const MARGIN_PART = 0.25;
const MARGIN_BYTES_MAX = 64 * 2 ** 20;

/**
 * Free space that a node keeps on its disk, because deletions must write too.
 * Invariant `reserve-is-for-making-room`: a node admits no request that adds data while the reserve is in use.
 */
export class DiskReserve {
  private free = Infinity;

  constructor(
    private readonly gauge: { freeBytes(): Promise<number> },
    private readonly reserveBytes: number,
    private readonly log: Log,
  ) {}

  /** Free bytes at the last measurement, minus the bytes taken since then. */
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

  /** Counts an admitted write until the next measurement. The write must fit. */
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
