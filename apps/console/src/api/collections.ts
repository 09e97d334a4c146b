// Collections, their records, and queries.
import type { Page, Shown } from './answers';

export interface CollectionShape {
  key: readonly string[];
  indexes: readonly {
    name: string;
    fields: readonly string[];
    unique: boolean;
    words?: readonly string[];
    state: string;
  }[];
  version?: number | undefined;
  shape?: object | 'unknown' | undefined;
  derives?: boolean | undefined;
  checks?: readonly { name: string; condition: string; state: string }[] | undefined;
  references?:
    | readonly {
        name: string;
        collection: string;
        on: Readonly<Record<string, string>>;
        onDelete: 'restrict' | 'cascade' | 'setNull';
        state: string;
      }[]
    | undefined;
  referrers?: readonly string[] | undefined;
}

export type RecordQuery = ConditionQuery | IndexQuery;

/** Query on any fields, in the notation of `synod collection find`. An empty text stands for the default. */
export interface ConditionQuery {
  collection: string;
  condition: string;
  include: string;
  sort: string;
  scan: boolean;
  index: string;
}

/** Reports whether a condition is plain words, and not JSON. */
export function isSearch(condition: string): boolean {
  return /^[^{]/.test(condition.trim());
}

/** Place of one page among the records of a query. At most one cursor is given. */
export interface RecordPaging {
  reverse: boolean;
  /** Cursor after which the page begins, or empty. */
  from: string;
  /** Cursor before which the page ends, or empty. */
  before: string;
  /** Number of records before the first page, as the visitor has typed it. */
  skip: string;
}

export interface RecordPlan {
  reads: { index: string; ranges: string[]; filter: string | undefined; covers?: 'query' | 'filter' }[];
  sortedInMemory: string[];
  advice: string | undefined;
  has: (RelatedPlan & { lead: 'parent' | 'related' })[];
  include: (RelatedPlan & { name: string; kind: string })[];
}

interface RelatedPlan extends RecordPlan {
  collection: string;
}

/** Query by the leading fields of an index. */
export interface IndexQuery {
  collection: string;
  index: string;
  /** Conditions as the visitor has typed them; see condition-text.ts. */
  where: [field: string, condition: string][];
}

/** Number of records at which a count stops. */
export const COUNTED_RECORDS_MAX = 10_000;

export const TOTALS_INPUTS = ['by', 'sum', 'avg', 'min', 'max', 'distinct', 'each', 'sort', 'limit'] as const;
/** Options of `aggregate`, as the visitor has typed them. */
export type TypedTotals = Record<(typeof TOTALS_INPUTS)[number], string>;
/** Number of groups that a table of totals shows. The days of a year fit. */
export const SHOWN_GROUPS_MAX = 400;

export interface RecordTable extends Page<RecordRow> {
  /** Fields of the key, the included relations, and then the other fields of this page's records. */
  columns: string[];
  hiddenColumns: number;
  /** Cursor before which the previous page ends. */
  previous?: string | undefined;
}

export interface RecordRow {
  /** Key fields as JSON, for the call `record`. */
  key: string;
  cells: Cell[];
}

export interface Cell {
  kind: 'text' | 'number' | 'other';
  text: string;
}

export interface ChosenRecord {
  value: Shown;
  /** JSON for the editor; undefined if the record is too large. */
  draft: string | undefined;
  version: string;
  writtenMs: number;
  expiresAtMs?: number | undefined;
}
