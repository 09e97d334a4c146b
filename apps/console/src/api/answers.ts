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

/** Page of a list whose pages are chosen by a number of rows to skip. */
export interface CountedPage<Row> {
  rows: Row[];
  /** Number of rows before this page. It is less than the requested number if the list has shrunk. */
  skip: number;
  /** Number of all rows. A list that is not read to its end counts one row beyond this page. */
  count: number;
}

/** Returns the page that begins after `skip` rows. Returns the last page if there are not that many. */
export function pageOf<Row>(all: readonly Row[], skip: number, size: number = PAGE_ROWS): CountedPage<Row> {
  const first = skip < all.length ? skip : Math.max(0, Math.ceil(all.length / size) - 1) * size;
  return { rows: all.slice(first, first + size), skip: first, count: all.length };
}

/** Items with an equal error. */
export interface Group<Item> {
  /** Text that the items share, or the error of the first one. */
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
