import type { AnswerTo, StorageRequest } from '@synod/messages';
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
export interface ShardRouter {
  /**
   * Sends a request to the leader of a shard.
   * @throws {SynodError} the error of the shard's leader; `unavailable` or `outcome-unknown` if no leader answered in time
   */
  send<const R extends StorageRequest>(request: R): Promise<AnswerTo<R>>;
}
