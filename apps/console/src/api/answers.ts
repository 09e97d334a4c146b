// Parts that the answers of several calls share.

/** Failure of a call. `kind` is the kind of a `SynodError`, or `internal`. */
export interface Failure {
  kind: string;
  message: string;
  /** Stable reason of a `SynodError`. */
  reason?: string;
}

export type Answer<Result> = { result: Result } | { failure: Failure };

/** Number of rows on one page of a list. */
export const PAGE_ROWS = 25;

/** Beginning of a key or a value. `bytes` is the size of the whole. */
export interface Shown {
  text: string;
  bytes: number;
  cut: boolean;
}

export interface Listing {
  prefix: string;
  /** Pagination cursor: the `next` value of the previous page, or empty for the first page. */
  from: string;
}

export interface Page<Row> {
  rows: Row[];
  next?: string | undefined;
}

/** Items with an equal error. */
export interface Group<Item> {
  /** Text that the items share. */
  name: string;
  count: number;
  /** First items; at least one. */
  examples: [Item, ...Item[]];
}

/** Fields of a response that merges results from several nodes and may be incomplete. */
export interface Partly {
  /** Ids of the nodes that did not answer. */
  missing: string[];
}
