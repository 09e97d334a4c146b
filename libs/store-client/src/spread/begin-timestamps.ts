import type { StoreView } from '@synod/metadata';
import type { TimestampClient } from '@synod/routing';
import { type Call, type Clock, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

/** Timestamps in `[next, end)`, and the moment at which they were requested. */
interface Block {
  next: Timestamp;
  readonly end: Timestamp;
  readonly askedUs: number;
  readonly askedWallMs: number;
}

const BLOCK_SIZE = 256;
/** Age from which a use of the block fetches the next one. The timestamp is a priority too, so an old one would win too many conflicts. */
const RENEW_AFTER_MS = 100;
const AGE_MS_MAX = 60_000;
/** Share of the retention time after which a block is not used. Shards refuse a transaction that began before their safe point. */
const RETENTION_SHARE = 1 / 5;

/**
 * Hands out recent timestamps without a round trip. Invariant `early-timestamps-only-name`: each names one transaction, and nothing is read
 * or written at it.
 */
export class BeginTimestamps {
  private block: Block = { next: 0n, end: 0n, askedUs: 0, askedWallMs: 0 };
  private isRenewing = false;

  constructor(
    private readonly clock: Clock,
    private readonly timestamps: Pick<TimestampClient, 'nextFor'>,
    private readonly store: Pick<StoreView, 'settings'>,
  ) {}

  async next(call: Call): Promise<Timestamp> {
    const { block, clock } = this;
    // The monotonic clock may stand still while a machine sleeps.
    const ageMs = Math.max((clock.monotonicUs() - block.askedUs) / 1_000, clock.wallMs() - block.askedWallMs);
    const isTooOld = ageMs > Math.min(AGE_MS_MAX, RETENTION_SHARE * this.store.settings.retentionMs);
    if (isTooOld || block.next === block.end) return this.fetch(call);
    if (ageMs > RENEW_AFTER_MS && !this.isRenewing) void this.renew(call);
    return block.next++;
  }

  private async renew(call: Call): Promise<void> {
    this.isRenewing = true;
    try {
      await this.fetch(call);
    } catch (error) {
      // The next use of the block tries again.
      if (!(error instanceof SynodError)) throw error;
    }
    this.isRenewing = false;
  }

  /** Replaces the block, and takes its first timestamp. */
  private async fetch(call: Call): Promise<Timestamp> {
    const [askedUs, askedWallMs] = [this.clock.monotonicUs(), this.clock.wallMs()];
    const first = await this.timestamps.nextFor(call, BLOCK_SIZE);
    this.block = { next: first + 1n, end: first + BigInt(BLOCK_SIZE), askedUs, askedWallMs };
    return first;
  }
}
