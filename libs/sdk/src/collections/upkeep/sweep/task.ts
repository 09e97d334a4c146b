import type { Row } from '@synod/messages';
import {
  type Choice,
  type Definition,
  EVERYTHING,
  type Layout,
  matches,
  type Place,
  type Plan,
  type PlannedWrite,
  type Position,
  type Query,
  recordOf,
  type Relations,
  rowsWithRelations,
} from '@synod/records';
import type { TransactionRows } from '@synod/store-client';
import type { BulkProgress } from '../../../api/bulk-work';
import type { Target } from '../../relations/target';

/** Work on many records, such as the build of an index or a migration. `plan` and `visit` must have the same effect. */
export interface SweepTask {
  /** Query without `sort`. */
  readonly query: Query;
  /** Row that stores the progress; undefined if the work is not resumable. */
  readonly progressAt: Place | undefined;
  /** Whether a record that moves ahead in an index must not be visited again. A resumed sweep then needs its first snapshot. */
  readonly visitsOnce?: boolean;
  /** Sorted names of the fields that the work sets; undefined if a function decides. */
  readonly fields?: readonly string[] | undefined;
  /** Whether no record of a collection with this definition can be planned. */
  readonly needsTransactions?: (definition: Definition) => boolean;
  /** Does the slow work for some rows. Returns the first row that is not ready; the batch then ends before it. */
  readonly prepare?: (rows: readonly Row[]) => Promise<Row | undefined>;
  /** Drops the prepared work for the rows of a batch that has committed. */
  readonly forget?: (rows: readonly Row[]) => void;
  /** Plans the change of a prepared record by the known definition. Returns undefined if it needs a transaction, or is refused. */
  plan(row: Row): PlannedWrite | 'unchanged' | undefined;
  /** Handles the records of a batch that still match, in its transaction, and returns the number of changed records. */
  visit(tx: TransactionRows, rows: readonly Row[], definition: Definition, stillMatching: RowFilter): Promise<number>;
  /** Reports whether an error is about one record, so that a smaller batch may end before that record. */
  readonly isRefusal?: (error: unknown) => boolean;
  /** Notes the counts after each batch. */
  readonly onCounts?: (counts: Counts) => void;
  /** Callback of the application. Only if there is one are the records counted in advance. */
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

/** Function that replaces the rows that do not match the query in the present transaction by undefined. */
export type RowFilter = (rows: readonly (Row | undefined)[]) => Promise<(Row | undefined)[]>;

export type Counts = Pick<BulkProgress, 'visited' | 'changed'>;

/** Value of a progress row (`FORMATS.collectionRows`). */
export interface Progress extends Counts {
  /** Checksum of the query: of its condition if there is a `choice`, and otherwise of its range. */
  readonly query: number;
  /** Plan that gives `after` its meaning; absent for an index build, a migration, and a query by name of an earlier release. */
  readonly choice?: Choice;
  /** Timestamp of the first snapshot. */
  readonly readTs: string;
  /** Position of the last visited record. */
  readonly after?: Position;
  readonly done: boolean;
  /** `fields` of the task that has ended the work. Earlier releases neither write nor read it. */
  readonly fields?: readonly string[] | undefined;
}

export function progressIn(row: Row | undefined): Progress | undefined {
  return row && (JSON.parse(row.value.toString()) as Progress);
}

/** Replaces the rows that no longer meet the plain condition by undefined. */
export function matching({ query: { condition } }: Plan, rows: readonly (Row | undefined)[]): (Row | undefined)[] {
  return rows.map((row) => (row && (condition === EVERYTHING || matches(condition, recordOf(row))) ? row : undefined));
}

/** Does the same by the whole condition, with its `has`. */
export async function matchingWith(
  relations: Relations<Target>,
  layout: Layout,
  plan: Plan,
  rows: readonly (Row | undefined)[],
): Promise<(Row | undefined)[]> {
  const own = matching(plan, rows);
  if (plan.query.related === undefined) return own;
  const passed = new Set(await rowsWithRelations(relations, { layout }, plan, present(own)));
  return own.map((row) => (row && passed.has(row) ? row : undefined));
}

export function present(rows: readonly (Row | undefined)[]): Row[] {
  return rows.filter((row) => row !== undefined);
}
