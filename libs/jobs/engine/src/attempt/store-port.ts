import type { ResultSink, StoreSink } from './result-sink';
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
  /** Returns the values of keys at a timestamp, in the order of the keys. */
  read(keys: readonly Buffer[], readTs: bigint): Promise<readonly (Buffer | undefined)[]>;
  /** Returns one page of the rows with a prefix at a timestamp, in key order. @param after last key of the previous page */
  scan(
    prefix: Buffer,
    after: Buffer | undefined,
    readTs: bigint,
  ): Promise<{ readonly rows: readonly { readonly key: Buffer; readonly value: Buffer }[]; readonly more: boolean }>;
  openSink(order: Order, output: OutputOrder & { kind: 'store' }): Promise<ResultSink | StoreSink>;
}
