import { EXPIRED_VISIBLE_MS, type Row } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import type { Timestamp } from '@synod/two-phase-commit';

const VISIBLE_SPAN = BigInt(EXPIRED_VISIBLE_MS) << LOGICAL_BITS;

/** Number of rows up to which a short page grows while it meets overdue rows. */
const GROWN_ROWS_MAX = 1_000;

/**
 * Reports whether the deletion of an expired row is late, as after an outage. A list of the present leaves such a row out. A snapshot keeps
 * the row, because it must agree with the watches.
 */
export function isOverdue({ deadline }: Pick<Row, 'deadline'>, readTs: Timestamp): boolean {
  return deadline !== undefined && deadline + VISIBLE_SPAN <= readTs;
}

/** Returns the size of the next page. A list of one row would otherwise need a request for each overdue row. */
export function grownLimit(limit: number, overdueCount: number): number {
  return Math.max(limit, Math.min(limit + overdueCount, GROWN_ROWS_MAX));
}
