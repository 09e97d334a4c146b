// A query runs in steps. A step does a bounded amount of work, and names the mark at which the next one goes on. So a node keeps no
// state between requests, and any node can take over.
import type { Row } from '@synod/messages';
import type { ByteReader, ByteWriter } from '@synod/runtime';
import { compareText } from '../conditions/ranges';
import type { Position } from '../plans/positions';
import type { Mark } from '../plans/runs';
import type { Aggregation } from '../totals/aggregation';
import type { Subtotal } from '../totals/totals';
import { packed, unpacked } from '../tuple';

/** Purpose of all steps of one call. */
export interface Goal {
  /** Result for each match: its record, only its key, nothing but its count, or its share of totals. */
  readonly output: 'records' | 'keys' | 'count' | Aggregation;
  readonly reverse: boolean;
  /** Position after which the results begin. */
  readonly after?: Position | undefined;
  /** Number of results that the call will use; undefined for all. A sort in memory drops the others. */
  readonly keep?: number | undefined;
  /**
   * Present if the call only passes over its matches, with the positions that it needs from each step. A step may then return rows without
   * values. It may also ignore this field, as release 0.5.0 does, so `output` is `records`.
   */
  readonly positions?: 'all' | 'last' | undefined;
}

export interface StepLimits {
  /** Number of matches at which the step ends, once their group is complete. */
  readonly wanted: number;
  /** Number of rejected records above which the step ends. */
  readonly rejectedMax: number;
}

export interface Match {
  readonly position: Position;
  readonly row: Row;
}

export interface StepResult {
  readonly matches: Match[];
  readonly subtotals: readonly Subtotal[];
  readonly count: number;
  /** Number of examined records that do not match. */
  readonly rejected: number;
  /** Number of matches in the largest group that is sorted in memory; in the last group if `isGroupOpen`. */
  readonly sorted: number;
  /** Whether the step has ended within a group, so that later matches may sort before these. */
  readonly isGroupOpen: boolean;
  /** Undefined after the last step. */
  readonly resume: Mark | undefined;
}

/** Last step of a call, which has found nothing. */
export const NO_RESULT: StepResult = {
  matches: [],
  subtotals: [],
  count: 0,
  rejected: 0,
  sorted: 0,
  isGroupOpen: false,
  resume: undefined,
};

/** Cost of the steps of one call. It travels in the mark, because a node keeps nothing between two steps. */
export interface Spent {
  readonly timeUs: number;
  readonly cpuUs: number;
  readonly examined: number;
  readonly returned: number;
}

/** Sorts matches, and drops those beyond `keep`. */
export function sortMatches(matches: Match[], { reverse, keep = Infinity }: Goal): void {
  matches.sort((a, b) => (reverse ? compareText(b.position, a.position) : compareText(a.position, b.position)));
  matches.length = Math.min(matches.length, keep);
}

export function sizeOf({ position, row }: Match): number {
  return position.length + row.key.length + row.value.length;
}

export function writeMatch(to: ByteWriter, { position, row: { key, value, version, deadline = 0n } }: Match): void {
  to.blob(unpacked(position)).blob(key).blob(value).int64(version).int64(deadline);
}

export function readMatch(from: ByteReader): Match {
  return {
    position: packed(from.blob()),
    row: { key: from.blob(), value: from.blob(), version: from.int64(), deadline: from.int64() || undefined },
  };
}
