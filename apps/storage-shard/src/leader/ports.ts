import type { ShardRouter as Router } from '@synod/routing';
import type { Timestamp } from '@synod/two-phase-commit';

/** Interface from a shard's leader to the timestamp oracle. */
export interface TimestampSource {
  /**
   * Reserves `count` consecutive timestamps and returns the first. They are higher than all timestamps issued before this call.
   * @throws {SynodError} `unavailable` or `outcome-unknown` if no timestamp arrived
   */
  next(count: number): Promise<Timestamp>;
}

/** Interface for requests from one shard leader to another. The receiver may be on the same node. */
export type ShardRouter = Pick<Router, 'send'>;
