import type { Clock } from '../time/clock';
import type { Disk } from '../disk/disk';

const PAGE_BYTES = 4 << 10;

/**
 * Wraps a real disk, and gives it an empty page cache. A synchronous read of a page that nobody has read yet counts as blocking, and moves
 * `clock` on. No real time passes, so tests count instead of measuring.
 */
export class SlowDisk {
  readonly disk: Disk;
  /** Clock that only blocking reads move. */
  readonly clock: Pick<Clock, 'monotonicUs'> = { monotonicUs: () => this.blockingReads * this.readUs };
  blockingReads = 0;
  /** Largest number of blocking reads in one turn of the event loop. A test may reset it. */
  mostInOneTurn = 0;
  private inThisTurn = 0;
  private readonly pages = new Set<string>();

  constructor(
    inner: Disk,
    private readonly readUs = 1_000,
  ) {
    this.disk = {
      ...inner,
      open: async (name, options) => {
        const file = await inner.open(name, options);
        const [read, readInto] = [file.read.bind(file), file.readInto.bind(file)];
        file.read = (offset, length) => read(offset, length).finally(() => this.load(name, offset, length));
        file.readInto = (offset, target) => {
          if (this.load(name, offset, target.length)) this.block();
          return readInto(offset, target);
        };
        return file;
      },
    };
  }

  emptyPageCache(): void {
    this.pages.clear();
  }

  /** Puts a part of a file into the page cache, and reports whether any of it was missing. */
  private load(name: string, offset: number, length: number): boolean {
    const { size } = this.pages;
    for (let page = Math.floor(offset / PAGE_BYTES); page * PAGE_BYTES < offset + length; page++)
      this.pages.add(`${name}@${page}`);
    return this.pages.size > size;
  }

  private block(): void {
    this.blockingReads++;
    if (this.inThisTurn++ === 0) setImmediate(() => (this.inThisTurn = 0));
    this.mostInOneTurn = Math.max(this.mostInOneTurn, this.inThisTurn);
  }
}
