import type { Row } from '@synod/messages';
import { firstMatch } from '../conditions/condition';
import { valuesAt } from '../conditions/field-values';
import { type Range, rangeWith } from '../conditions/ranges';
import { decodeEntry, isFirstEntry, type Layout } from '../layout';
import { hasFilter, type Plan } from '../plans/planner';
import { listingPlace } from '../plans/positions';
import { undirectedPlacesOf } from '../plans/runs';
import type { Source } from '../plans/source';
import type { Fields } from '../record-json';
import type { Entry } from './merged-entries';

/**
 * Knowledge that an entry gives without its record. The record `matches` here; counts here if it passes the filter (`untested`); counts at
 * another entry or at none (`repeats`); or only the whole record can tell (`unsure`).
 */
export type Verdict = 'matches' | 'untested' | 'repeats' | 'unsure';

/** Decides at which entry a record counts. Invariant `each-record-once`: of all entries that list a matching record, exactly one passes. */
export class Verdicts {
  /** For each source: the verdict at a record's first entry in its ranges. */
  private readonly firstVerdicts: readonly Verdict[];
  private readonly places: (readonly Range[] | undefined)[] = [];

  constructor(
    private readonly layout: Layout,
    private readonly plan: Plan,
  ) {
    this.firstVerdicts = plan.sources.map((source, at) =>
      at > 0 || restrictsBeyondRanges(source) ? 'unsure' : hasFilter(source) ? 'untested' : 'matches',
    );
  }

  /** Whether the first entry of a record never needs a test of the record. */
  get allMatch(): boolean {
    return this.firstVerdicts.every((verdict) => verdict === 'matches');
  }

  of(entry: Entry): Verdict {
    const standing = this.standingOf(entry);
    const isPlain = standing === 'first' || restrictsBeyondRanges(entry.run.source);
    return isPlain ? (this.firstVerdicts[entry.run.sourceNumber] as Verdict) : standing;
  }

  /** Reports whether an entry is its record's first in the ranges. Each entry names the previous one, so this mostly needs no record. */
  standingOf({ run: { source, sourceNumber }, row, record }: Entry): 'first' | 'repeats' | 'unsure' {
    if (source.search !== undefined) return record === 'skipped' ? 'repeats' : 'first';
    if (source.index === undefined || isFirstEntry(row)) return 'first';
    const places = (this.places[sourceNumber] ??= undirectedPlacesOf(source));
    const { previous } = decodeEntry(row.value);
    if (previous < (places[0] as Range).start) return 'first';
    return rangeWith(places, previous) === undefined ? 'unsure' : 'repeats';
  }

  /** Settles the verdict `unsure` for a record that has passed the filter. */
  countsAt({ run: { source, sourceNumber }, row: listing }: Entry, row: Row, record: Fields): boolean {
    const { layout } = this;
    return (
      this.countsIn(sourceNumber, record) ??
      listingPlace(source, layout.placeOf(row.key), record) === layout.placeOf(listing.key)
    );
  }

  /** Does the same without the entry. Returns undefined if the record counts at one of its several entries in the source. */
  countsIn(sourceNumber: number, record: Fields): boolean | undefined {
    const { plan } = this;
    if (firstMatch(plan.sources.slice(0, sourceNumber), record) >= 0) return false;
    const { index } = plan.sources[sourceNumber] as Source;
    return index?.fields.some((field) => valuesAt(record, field).length > 1) === true ? undefined : true;
  }
}

/** Reports whether the entry at which a record counts may differ from its first entry in the ranges. */
function restrictsBeyondRanges({ index, columns, depth }: Source): boolean {
  return columns.slice(depth, index?.fields.length ?? 0).some(({ restriction }) => restriction !== undefined);
}
