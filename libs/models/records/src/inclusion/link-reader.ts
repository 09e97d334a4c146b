import type { Row } from '@synod/messages';
import type { Relation } from '../plans/query';
import type { Goal } from '../queries/step';
import type { Fields } from '../record-json';
import type { Link } from '../relations/links';
import { INCLUDE_MAX, TOTALS } from '../relations/relation';
import { aggregationOf } from '../totals/aggregation';
import type { Subtotal } from '../totals/totals';

/** Receiver of the matches of one link. Its methods may throw, which ends the reading. */
export interface LinkReader {
  readonly link: Link;
  /** Number of matches so far. */
  count: number;
  /**
   * Takes the next related record, unless the relation only counts.
   * @param parsed the record, if it was parsed. A reader of records gets it only if no other reader has it.
   */
  add(row: Row, parsed?: Fields): void;
  /** Takes the subtotals of a step, in place of its records. */
  merge(subtotals: readonly Subtotal[]): void;
}

/** Returns the purpose of the steps that read a relation for one parent. */
export function goalOf(relation: Relation): Goal {
  const { kind, paths } = relation;
  const measure = TOTALS[kind];
  if (measure !== undefined) return { output: aggregationOf({ [measure]: paths }), reverse: false };
  if (kind === 'countOf') return { output: 'count', reverse: false };
  return { output: 'records', reverse: false, keep: wantedBy(relation) };
}

/** Returns the number of matches at which the reading stops. One record beyond the limit of a result is enough to refuse it. */
export function wantedBy({ kind, limit }: Relation): number {
  return Math.min(limit, kind === 'one' || kind === 'many' ? INCLUDE_MAX.records + 1 : Number.MAX_SAFE_INTEGER);
}
