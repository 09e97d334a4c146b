import { SCAN_ROWS_MAX } from '@synod/messages';
import { partitionPoint } from '@synod/runtime';
import { compareText, type Range } from '../conditions/ranges';
import { flatMapped } from '../flat-mapped';
import { type ByteRange, decodeEntry, type Layout, linkedPlace, type Place } from '../layout';
import type { Plan } from '../plans/planner';
import { groupOf, type Position } from '../plans/positions';
import { type Course, type Run, runsOf } from '../plans/runs';
import { placeInKey, readPlaces, type StepView, type StoredPage, type StoredRow, storedRowOf } from '../step-view';
import { type JoinedPage, WordJoin } from './word-join';

/** Row that lists a record: an entry of an index, or the record's own row. */
export class Entry {
  /** Copy that stands for the record; null if there is none. A walk sets it when it first needs the record. */
  copy: StoredRow | null | undefined;
  private knownGroup: Position | undefined;

  constructor(
    private readonly scope: { readonly layout: Layout; readonly plan: Plan },
    readonly run: Run,
    readonly row: StoredRow,
    /** Knowledge about the record: `row` is it; it exists; nobody has looked for it yet; or a search does not find it here. */
    readonly record: 'loaded' | 'listed' | 'unknown' | 'skipped',
  ) {}

  get recordPlace(): ByteRange {
    return this.run.source.index === undefined ? placeInKey(this.scope.layout, this.row.key) : linkedPlace(this.row);
  }

  /** Group of the record. It is computed at its first use, because most entries that a filter rejects need none. */
  get group(): Position {
    const { plan, layout } = this.scope;
    if (plan.presortedCount === 0) return '';
    const { row } = this;
    return (this.knownGroup ??= groupOf(
      plan,
      this.run.source,
      layout.placeOf(row.key),
      () => decodeEntry(row.value).record,
    ));
  }
}

/** Progress in one run. */
interface Reading {
  readonly run: Run;
  /** Unread ranges, and entries that were read ahead. The next stands last. */
  readonly ahead: (Range | Entry[])[];
  entries: Entry[];
  taken: number;
  /** Number of fetches so far. Each asks for more than the one before. */
  fetches: number;
  /** Number of ranges that the next pass over several takes: 0 before the first, and undefined if the view has refused such a pass. */
  passWidth: number | undefined;
}

const EMPTY = Buffer.alloc(0);
/** Number of ranges that are read at a time. */
const SCANS_MAX = 64;
/** Number of ranges in the first pass over several, and in any. Each takes a few times as many as the one before has finished. */
const PASS_RANGES = { first: 64, max: 1_024 } as const;
/** Number of rows in one read by keys, and in one scan of a transaction. */
const READ_ROWS_MAX = 1_000;

/** Lists the entries of a plan by group. It merges the runs before any record is read, so a filter examines only what the page passes. */
export class MergedEntries {
  /** Readings with entries. The one with the next entry stands last. */
  private readonly heads: Reading[] = [];
  private readonly empty: Reading[];
  readonly runCount: number;
  private readonly direction: number;
  private words: WordJoin | undefined;

  /** @param needs `records` if the caller will read each record that is listed */
  constructor(
    private readonly view: StepView,
    readonly layout: Layout,
    readonly plan: Plan,
    private readonly course: Course,
    private readonly needs: 'records' | 'keys',
  ) {
    this.empty = runsOf(layout, plan, course).map((run) => ({
      run,
      ahead: run.ranges.toReversed(),
      entries: [],
      taken: 0,
      fetches: 0,
      passWidth: 0,
    }));
    this.runCount = this.empty.length;
    this.direction = course.reverse ? -1 : 1;
  }

  /** Whether it is known that no entry follows. */
  get hasEnded(): boolean {
    return this.heads.length + this.empty.length === 0;
  }

  /** Returns up to `count` entries; none only at the end. */
  async take(count: number): Promise<Entry[]> {
    const { heads, empty } = this;
    while (empty.length > 0) await Promise.all(empty.splice(0, SCANS_MAX).map((reading) => this.fetch(reading, count)));
    let entries: Entry[] = [];
    while (entries.length < count && empty.length === 0 && heads.length > 0) {
      const reading = heads.pop() as Reading;
      if (heads.length > 0) entries.push(reading.entries[reading.taken++] as Entry);
      else entries = entries.concat(reading.entries.slice(reading.taken, (reading.taken += count - entries.length)));
      this.enqueue(reading);
    }
    return entries;
  }

  private enqueue(reading: Reading): void {
    const { heads } = this;
    const next = reading.entries[reading.taken];
    if (next === undefined) {
      reading.entries = [];
      if (reading.ahead.length > 0) this.empty.push(reading);
      return;
    }
    const follows = ({ entries, taken }: Reading): boolean =>
      this.compare(entries[taken] as Entry, next.group, next.run.number) > 0;
    heads.splice(
      partitionPoint(heads.length, (at) => follows(heads[at] as Reading)),
      0,
      reading,
    );
  }

  private compare(entry: Entry, group: Position, run: number): number {
    return this.direction * (compareText(entry.group, group) || entry.run.number - run);
  }

  private async fetch(reading: Reading, count: number): Promise<void> {
    const { ahead } = reading;
    if (!Array.isArray(ahead.at(-1))) ahead.push(...(await this.readAhead(reading, count)).reverse());
    [reading.entries, reading.taken] = [ahead.pop() as Entry[], 0];
    while (Array.isArray(ahead.at(-1))) reading.entries.push(...(ahead.pop() as Entry[]));
    const [{ after }, [first]] = [this.course, reading.entries];
    if (after !== undefined && first !== undefined && this.compare(first, after.group, after.run) < 0) reading.taken++;
    this.enqueue(reading);
  }

  /** Takes the next ranges of a run, and returns their entries and their rests in order. Short ranges must not cost a round trip each. */
  private async readAhead(reading: Reading, count: number): Promise<(Range | Entry[])[]> {
    const { run, ahead } = reading;
    const { isPoint } = ahead.at(-1) as Range;
    const rowsMax = isPoint || this.view.isWritable === true ? READ_ROWS_MAX : SCAN_ROWS_MAX;
    const share = Math.min(count, Math.ceil((2 * count) / this.runCount) + 1);
    const rowCount = Math.min(rowsMax, Math.max(share, Math.min(READ_ROWS_MAX, 2 ** reading.fetches++)));
    if (isPoint) return [await this.lookUp(run, takeRanges(ahead, rowCount))];
    // Large records are read later, and only in amounts that the caller bounds.
    const loads = this.needs === 'records' && run.source.index === undefined && this.runCount === 1;
    const passed = ahead.length > 1 && (await this.pass(reading, rowCount, loads ? 'loaded' : 'listed'));
    if (passed) return [passed];
    const ranges = takeRanges(ahead, Math.min(rowCount, Math.ceil(SCANS_MAX / this.runCount), 4 ** reading.fetches));
    const scans = ranges.map((range, at) =>
      this.scan(
        run,
        range,
        at === 0 ? rowCount : Math.ceil(rowCount / ranges.length),
        loads && at === 0 ? 'loaded' : 'listed',
      ),
    );
    return flatMapped(await Promise.all(scans), (parts) => parts);
  }

  /** Reads the next ranges of a run in one pass, and puts their rests back. Returns undefined if the view cannot do that. */
  private async pass(reading: Reading, limit: number, record: Entry['record']): Promise<Entry[] | undefined> {
    const { view, layout } = this;
    const { run, ahead, passWidth } = reading;
    const { reverse, source } = run;
    if (view.scanRanges === undefined || passWidth === undefined || source.search !== undefined) return undefined;
    const ranges = takeRanges(ahead, Math.min(PASS_RANGES.max, passWidth || Math.min(limit, PASS_RANGES.first)));
    const keysOnly = source.index === undefined && record === 'listed';
    const page = await view.scanRanges({ ranges, reverse, keysOnly }, limit);
    const rests = page === undefined ? ranges : restsFrom(ranges, page.resume && layout.placeOf(page.resume), run);
    ahead.push(...rests.toReversed());
    reading.passWidth = page && (rests.length === 0 ? 4 : 2) * (ranges.length - rests.length + 1);
    return page?.rows.map((row) => new Entry(this, run, row, record));
  }

  private async lookUp(run: Run, ranges: readonly Range[]): Promise<Entry[]> {
    const keys = ranges.map(({ start }) => this.layout.keyAt(start));
    if (run.source.index === undefined)
      return keys.map((key) => new Entry(this, run, storedRowOf({ key, value: EMPTY, version: 0n }), 'unknown'));
    // A transaction may read far more keys than ranges. Its commit checks a missing key too.
    const places = keys.map((key) => placeInKey(this.layout, key));
    return flatMapped(await readPlaces(this.view, places), (row) =>
      row === undefined ? [] : [new Entry(this, run, storedRowOf(row), 'listed')],
    );
  }

  private async scan(run: Run, range: Range, limit: number, record: Entry['record']): Promise<(Range | Entry[])[]> {
    const { layout } = this;
    const { reverse, source } = run;
    const keysOnly = source.index === undefined && record === 'listed';
    const page: StoredPage & Partial<JoinedPage> = source.search
      ? await (this.words ??= new WordJoin(this.view, layout, this.plan)).scan(run, source.search, range, limit)
      : await this.view.scan(
          { start: layout.keyAt(range.start), end: layout.keyAt(range.end), reverse, keysOnly },
          limit,
        );
    const entries = page.rows.map(
      (row, at) => new Entry(this, run, row, page.passes?.[at] === false ? 'skipped' : record),
    );
    if (page.after === undefined) return [entries];
    const last = layout.placeOf(page.after);
    const rest = { start: reverse ? range.start : `${last}\0`, end: reverse ? last : range.end, isPoint: false };
    return rest.start < rest.end ? [entries, rest] : [entries];
  }
}

/** Takes up to `count` unread ranges that follow each other, and are all points or none. */
function takeRanges(ahead: Reading['ahead'], count: number): Range[] {
  const { isPoint } = ahead.at(-1) as Range;
  const ranges: Range[] = [];
  while (ranges.length < count && (ahead.at(-1) as Range | undefined)?.isPoint === isPoint)
    ranges.push(ahead.pop() as Range);
  return ranges;
}

/** Returns the parts of some ranges from a place on, in the direction of a run. */
function restsFrom(ranges: readonly Range[], place: Place | undefined, { reverse }: Run): Range[] {
  if (place === undefined) return [];
  const at = ranges.findIndex(({ start, end }) => start <= place && place < end);
  const { start, end } = ranges[at] as Range;
  return [
    { start: reverse ? start : place, end: reverse ? `${place}\0` : end, isPoint: false },
    ...ranges.slice(at + 1),
  ];
}
