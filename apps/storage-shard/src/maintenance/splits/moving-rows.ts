import { definitionKeyOf, slotsOf, type Span, spanHolds } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import type { PointSnapshot } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { IN_SHARD } from '../../state/disputes/subject';
import { keyBytes } from '../../state/rows/key-text';
import type { RowKeys } from '../../state/rows/shard-rows';

/** Large values are looked up by periods of about a second. These bits of a timestamp lie within one period. */
const PERIOD_BITS = LOGICAL_BITS + 10n;
/** Number of rows between two rests. */
const STEP_ROWS = 4_096;

/**
 * Leads a walk through the stored rows of a parent past those that stay. If keys only grow, nine rows in ten stay, and all that clients write
 * during a walk has to move too. Rows are named without the shard's prefix.
 */
export class MovingRows {
  /** Periods in which the span's large values were written, in order. These values are stored by their time, not by their key. */
  private periods: BigInt64Array | undefined;

  constructor(
    private readonly snapshot: PointSnapshot,
    private readonly keys: RowKeys,
    private readonly span: Span,
    private readonly rest: () => Promise<void>,
  ) {}

  /** Returns the row at which a walk that has reached `row` goes on, or undefined. No moving row of the snapshot lies in between. */
  async seek(row: Buffer): Promise<Buffer | undefined> {
    const { versions } = IN_SHARD;
    if (slotsOf(this.span) !== undefined || row.compare(versions.rowOf(Buffer.alloc(0))) < 0) return row;
    const place = versions.placeOf(row);
    if (place?.table === 'newest')
      return versions.rowOf(this.firstKeys.find((key) => key.compare(place.key) >= 0) ?? place.key);
    if (place?.table !== 'values') return row;
    const reached = (place.version as Timestamp) >> PERIOD_BITS;
    const next = (this.periods ??= await this.findPeriods()).find((period) => period >= reached);
    if (next === undefined) return undefined;
    return next === reached ? row : versions.largeValuesFrom(next << PERIOD_BITS);
  }

  /** Definition of the collection in which the span begins, if there is one, and the start of the span. */
  private get firstKeys(): Buffer[] {
    const start = keyBytes(this.span.start);
    return [definitionKeyOf(start) ?? start, start];
  }

  private async findPeriods(): Promise<BigInt64Array> {
    const { versions } = this.keys;
    const periods = new Set<bigint>();
    const [definition, start] = this.firstKeys.map((key) => versions.rowOf(key)) as [Buffer, Buffer];
    const end = versions.largeValuesFrom(0n);
    let count = 0;
    for (const range of [
      { start: definition, end, limit: 1 },
      { start, end },
    ]) {
      for await (const { key, value } of this.snapshot.range(range)) {
        const place = versions.placeOf(key);
        const version = place && spanHolds(this.span, place.key) ? versions.largeVersionIn(place, value) : undefined;
        if (version !== undefined) periods.add(version >> PERIOD_BITS);
        if (++count % STEP_ROWS === 0) await this.rest();
      }
    }
    return BigInt64Array.from(periods).sort();
  }
}
