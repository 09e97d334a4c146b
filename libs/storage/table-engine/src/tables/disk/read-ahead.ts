import type { Table } from '../table';
import type { Blocks } from './block-file';
import type { Prefetcher } from './prefetcher';

/** Read of blocks on another thread. */
export interface Fetch {
  /** Undefined until the read ends, and after its failure. */
  bytes: Buffer | undefined;
  readonly ended: Promise<void>;
}

/**
 * Background reads for the cursors of one range read or merge. Cursors are synchronous, so their owner must `wait` between two moves
 * whenever `isDue`. A cursor whose blocks have not arrived reads them itself.
 */
export class ReadAhead {
  private due: Promise<unknown> | undefined;

  /** @param bytesMax largest amount to fetch at a time */
  constructor(
    private readonly prefetcher: Prefetcher,
    readonly bytesMax: number,
  ) {}

  get isDue(): boolean {
    return this.due !== undefined;
  }

  /** Reports whether reading so many bytes of a table would block the event loop for long. */
  isWorthwhile(table: Table, bytes: number): boolean {
    if (table.resident !== undefined) return false;
    const { latency } = this.prefetcher;
    return table.file.isSlowToDecompress(Math.min(bytes, this.bytesMax)) || (latency.isCold && latency.offload());
  }

  start(table: Table, blocks: Blocks): Fetch {
    const fetch: Fetch = {
      bytes: undefined,
      ended: this.prefetcher.read(table, blocks).then((bytes) => void (fetch.bytes = bytes)),
    };
    return fetch;
  }

  /** Takes note that the next move of a cursor needs a fetch. */
  need({ bytes, ended }: Fetch): void {
    if (bytes === undefined) this.due = Promise.all([this.due, ended]);
  }

  async wait(): Promise<void> {
    await this.due;
    this.due = undefined;
  }
}
