import { Faults } from '../faults';
import type { BlockCache } from '../memory/block-cache';
import type { Table } from '../table';
import type { Blocks } from './block-file';
import type { ReadLatency } from './read-latency';

/** Number of reads at a time. Node has four threads for files, and the write-ahead log must find one of them free. */
const LANES = 2;
/** Size of the waiting blocks from which further ones are left to their synchronous reads. */
const WAITING_BYTES_MAX = 256 << 20;

export interface BlockAddress {
  readonly table: Table;
  readonly block: number;
}

/** Reads blocks on other threads. Callers take turns, so the few blocks of a vote do not wait for all those of a query. */
export class Prefetcher {
  private freeLanes = LANES;
  private readonly waiting: (() => void)[] = [];
  private waitingBytes = 0;
  private readonly unreported = new Faults('', () => undefined);

  constructor(
    readonly latency: ReadLatency,
    private readonly cache: BlockCache,
  ) {}

  /** Whether single blocks are worth another thread. The page cache answers in less time than passing the read on takes. */
  get isNeeded(): boolean {
    return this.latency.isCold && this.waitingBytes < WAITING_BYTES_MAX;
  }

  /** Returns the records of blocks; undefined after any failure, which the read that needs the blocks will meet again. */
  async read(table: Table, blocks: Blocks, faults: Faults = this.unreported): Promise<Buffer | undefined> {
    if (--this.freeLanes < 0) await new Promise<void>((resolve) => this.waiting.push(resolve));
    const bytes = await table.file.fetch(blocks, faults).catch(() => undefined);
    this.freeLanes++;
    this.waiting.shift()?.();
    return bytes;
  }

  /** Brings blocks into the block cache, or at least into the page cache. Returns undefined if none is missing. Never rejects. */
  fetch(blocks: readonly BlockAddress[]): Promise<void> | undefined {
    const absent = blocks.filter((each) => this.isMissing(each));
    // If memory answers all reads, no probe would ever end the search for missing blocks.
    if (absent.length === 0) this.latency.noteQuickRead();
    const distinct = new Map(absent.map((each) => [`${each.table.entry.number}/${each.block}`, each]));
    const missing = [...distinct.values()].filter(() => this.latency.offload());
    if (missing.length === 0) return undefined;
    const size = missing.reduce((sum, { table, block }) => sum + table.bytesOf({ low: block, high: block + 1 }), 0);
    this.waitingBytes += size;
    const shared = missing.values();
    const lanes = Array.from({ length: LANES }, () => this.fetchEach(shared));
    return Promise.all(lanes).then(() => void (this.waitingBytes -= size));
  }

  private async fetchEach(blocks: Iterable<BlockAddress>): Promise<void> {
    for (const address of blocks) {
      if (!this.isMissing(address)) continue;
      const { table, block } = address;
      const bytes = await this.read(table, { low: block, high: block + 1 });
      if (bytes !== undefined) this.cache.add(table.entry.number, block, bytes);
    }
  }

  private isMissing({ table, block }: BlockAddress): boolean {
    return table.resident === undefined && this.cache.get(table.entry.number, block) === undefined;
  }
}
