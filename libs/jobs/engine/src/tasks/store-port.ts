import type { ResultSink } from '../output/result-sink';
import type { Order, OutputOrder, SplitOrder } from './orders';

/** Rows of the store in one buffer. */
export interface RowPage {
  readonly bytes: Buffer;
  /** Four positions in `bytes` for each row: start and end of the key, then start and end of the value. */
  readonly bounds: ArrayLike<number>;
}

/** Access to the store for the attempts of one job. */
export interface StorePort {
  /** Yields the rows of a split. Every attempt must get the rows in the same order, because a checkpoint is a position in that order. */
  pages(split: SplitOrder & { kind: 'store' }): AsyncIterable<RowPage>;
  openSink(order: Order, output: OutputOrder & { kind: 'store' }): Promise<ResultSink>;
}
