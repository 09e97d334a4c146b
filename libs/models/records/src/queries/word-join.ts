// The entries of each term sort by key, and a search needs the keys that all terms have. One round:
//   1. read a page of each term, from the same key on
//   2. take the page that reaches furthest: its term is the rarest here, and its keys are the candidates
//   3. find each candidate in the other pages, or else look it up
// So a round passes a page of the rarest term, however common the others are. It needs no statistics, and few round trips.
//
// A prefix, and another index that narrows the query, join as lists of keys. They are read in proportion to the candidates, and lead once
// they are complete and short. So a common word costs little among the few records of one customer.
import { KEY_BYTES_MAX } from '@synod/messages';
import type { Range } from '../conditions/ranges';
import { type ByteRange, decodeEntry, type Layout, type Place, pointerTo, RECORDS } from '../layout';
import { narrowerSource, type Plan } from '../plans/planner';
import { headOf } from '../plans/positions';
import { placesOf, type Run, shortened } from '../plans/runs';
import type { Search, WantedTerm } from '../plans/search';
import { placeInKey, readPlaces, type StepView, type StoredPage, type StoredRow, storedRowOf } from '../step-view';
import { elementEnd, HIGHEST, type Packed, packed, unpacked } from '../tuple';
import { IN_FIELD } from '../words/terms';
import { KeyList } from './key-list';

/** Candidates, as entries of the leading term. Those that fail are listed too, so that a step can end at any of them. */
export interface JoinedPage extends StoredPage {
  readonly passes: readonly boolean[];
}

/** Keys that one round reads, below the place `base` of the index's leading fields. */
interface Round {
  readonly base: Place;
  readonly from: Packed;
  readonly to: Packed;
  readonly reverse: boolean;
  readonly limit: number;
}

interface TermPage {
  /** Absent in the page of a list. */
  readonly wanted?: WantedTerm;
  /** Keys in the order of reading, each with the answer whether a searched field has the term. */
  readonly keys: Map<Packed, boolean>;
  /** Last key that the page covers; undefined if it covers all. */
  readonly reach: Packed | undefined;
}

/** Number of entries in the first page, after which a rare term has mostly ended; in a later page; and in all pages of a round. */
const ROWS_MAX = { firstPage: 128, page: 1_000, round: 4_000 } as const;
/** Entries of a list that are read for each candidate. They cost about as much as the test of its record. */
const ROWS_PER_CANDIDATE = { prefix: 16, narrower: 4 } as const;
/** Number of scans after which a transaction stays with the rarest term so far, because surplus ranges widen its conflicts. */
const TRANSACTION_SCANS = 16;

/** Reads the ranges of word indexes for one walk. */
export class WordJoin {
  private readonly prefixLists = new Map<string, KeyList>();
  private readonly narrowerLists = new Map<number, KeyList | undefined>();
  private readonly rarest = new Map<Search, WantedTerm>();
  private readonly budget = { rows: 0, bytes: 0 };
  private scanCount = 0;

  constructor(
    private readonly view: StepView,
    private readonly layout: Layout,
    private readonly plan: Plan,
  ) {}

  /** @param range places of the leading term */
  async scan(run: Run, search: Search, range: Range, limit: number): Promise<JoinedPage> {
    const { whole, prefix } = search;
    const { source, reverse } = run;
    const lead = (whole[0] ?? prefix) as WantedTerm;
    const isSingle = whole.length + Number(prefix !== undefined) === 1;
    // The entries of a lone prefix do not sort by key, so no list can lead them.
    if (isSingle && (lead === prefix || this.narrowerLists.get(run.sourceNumber)?.isComplete !== true))
      return this.scanTerm(run, lead, range, limit);
    const baseEnd = (source.index?.fields ?? []).reduce((at) => elementEnd(range.start, at), headOf(source).length);
    const base = range.start.slice(0, baseEnd);
    const head = base + lead.term;
    const { keys, reach } = await this.join(run, search, {
      base,
      from: range.start.slice(head.length),
      to: range.end.slice(head.length),
      reverse,
      limit: Math.min(
        limit,
        this.scanCount === 0 ? ROWS_MAX.firstPage : ROWS_MAX.page,
        Math.ceil(ROWS_MAX.round / whole.length),
      ),
    });
    const rows = [...keys.keys()].map((key) =>
      storedRowOf({ key: this.layout.keyAt(head + key), value: unpacked(pointerTo(RECORDS + key)), version: 0n }),
    );
    return {
      rows,
      passes: [...keys.values()],
      after: reach === undefined ? undefined : this.layout.keyAt(head + reach),
    };
  }

  private async scanTerm(run: Run, term: WantedTerm, range: Range, limit: number): Promise<JoinedPage> {
    const { rows, after } = await this.read(range.start, range.end, { reverse: run.reverse, limit });
    const narrower = await this.narrowerList(run, after === undefined ? 0 : rows.length);
    const passes = (row: StoredRow): boolean =>
      isInField(row, term) && !repeatsPrefix(row, term) && narrower?.keys.has(recordKeyOf(row)) !== false;
    return { rows, after, passes: rows.map(passes) };
  }

  private async join(run: Run, search: Search, round: Round): Promise<TermPage> {
    const { whole, prefix } = search;
    const kept = this.view.isWritable === true && this.scanCount >= TRANSACTION_SCANS && this.rarest.get(search);
    const pages = await Promise.all((kept ? [kept] : whole).map((wanted) => this.pageOf(wanted, round)));
    this.scanCount += pages.length;
    const rarest = pages.reduce((a, b) => sparserOf(a, b, round));
    this.rarest.set(search, rarest.wanted as WantedTerm);
    const candidateCount = rarest.reach === undefined ? 0 : round.limit;
    const lists = [
      prefix && (await this.prefixList(run, prefix, round, candidateCount)),
      await this.narrowerList(run, candidateCount),
    ].filter((list) => list !== undefined);
    const best = lists.reduce((page, list) => sparserOf(page, pageIn(list, round), round), rarest);
    for (const { keys } of lists) for (const key of best.keys.keys()) if (!keys.has(key)) best.keys.set(key, false);
    await this.testCandidates(best, whole, pages, round);
    return best;
  }

  /** Marks the candidates that lack one of the terms. */
  private async testCandidates(
    { keys }: TermPage,
    terms: readonly WantedTerm[],
    pages: readonly TermPage[],
    round: Round,
  ): Promise<void> {
    const { layout, view } = this;
    const open: { readonly key: Packed; readonly wanted: WantedTerm; readonly place: ByteRange }[] = [];
    for (const wanted of terms) {
      const page = pages.find((each) => each.wanted === wanted);
      for (const [key, passes] of keys) {
        if (!passes) continue;
        const place = round.base + wanted.term + key;
        if (page !== undefined && covers(page, key, round)) keys.set(key, page.keys.get(key) === true);
        else if (layout.prefix.length + place.length > KEY_BYTES_MAX) keys.set(key, false);
        else open.push({ key, wanted, place: placeInKey(layout, layout.keyAt(place)) });
      }
    }
    while (open.length > 0) {
      if (view.isLate?.() === true) await view.pause?.();
      const batch = open.splice(0, ROWS_MAX.page).filter(({ key }) => keys.get(key));
      const rows = await readPlaces(
        view,
        batch.map(({ place }) => place),
      );
      for (const [at, { key, wanted }] of batch.entries()) {
        const row = rows[at];
        if (row === undefined || !isInField(storedRowOf(row), wanted)) keys.set(key, false);
      }
    }
  }

  private async pageOf(wanted: WantedTerm, round: Round): Promise<TermPage> {
    const head = round.base + wanted.term;
    const { rows, after } = await this.read(head + round.from, head + round.to, round);
    const keyStart = this.layout.prefix.length + head.length;
    const keys = new Map<Packed, boolean>();
    for (const row of rows) keys.set(packed(row.key, keyStart), isInField(row, wanted));
    return { wanted, keys, reach: after && packed(after, keyStart) };
  }

  /** Extends the list of a prefix for some candidates, and returns it if it is complete. */
  private prefixList(
    run: Run,
    prefix: WantedTerm,
    { base }: Round,
    candidateCount: number,
  ): Promise<KeyList | undefined> {
    const { view, layout, budget } = this;
    const head = base + prefix.term;
    const keyOf = (row: StoredRow): Packed | undefined => (isInField(row, prefix) ? recordKeyOf(row) : undefined);
    const list = this.prefixLists.getOrInsertComputed(
      `${run.sourceNumber}${head}`,
      () => new KeyList({ view, layout, budget }, [{ start: head, end: head + HIGHEST, isPoint: false }], keyOf),
    );
    return ifComplete(list, candidateCount * ROWS_PER_CANDIDATE.prefix);
  }

  /** Does the same for the list of another index, if one narrows the query. */
  private narrowerList(
    { source, sourceNumber }: Run,
    candidateCount: number,
  ): Promise<KeyList | undefined> | undefined {
    const { view, layout, budget, narrowerLists } = this;
    if (candidateCount > 0 && !narrowerLists.has(sourceNumber)) {
      const narrower = narrowerSource(this.plan, source);
      narrowerLists.set(
        sourceNumber,
        narrower && new KeyList({ view, layout, budget }, placesOf(narrower), recordKeyOf),
      );
    }
    const list = narrowerLists.get(sourceNumber);
    return list && ifComplete(list, candidateCount * ROWS_PER_CANDIDATE.narrower);
  }

  private read(from: Place, to: Place, { reverse, limit }: Pick<Round, 'reverse' | 'limit'>): Promise<StoredPage> {
    const { layout } = this;
    const [start, end] = [shortened(layout, from), shortened(layout, to)];
    if (start >= end) return Promise.resolve({ rows: [], after: undefined });
    return this.view.scan({ start: layout.keyAt(start), end: layout.keyAt(end), reverse, keysOnly: false }, limit);
  }
}

async function ifComplete(list: KeyList, rowCount: number): Promise<KeyList | undefined> {
  await list.extend(rowCount);
  return list.isComplete ? list : undefined;
}

function recordKeyOf(entry: StoredRow): Packed {
  return decodeEntry(entry.value).record.slice(RECORDS.length);
}

function pageIn(list: KeyList, { from, to, reverse, limit }: Round): TermPage {
  const rest = list.between(from, to);
  const keys = (reverse ? rest.reverse() : rest).slice(0, limit);
  return { keys: new Map(keys.map((key) => [key, true])), reach: rest.length > limit ? keys.at(-1) : undefined };
}

function sparserOf(a: TermPage, b: TermPage, round: Round): TermPage {
  if (a.reach === b.reach) return a.keys.size <= b.keys.size ? a : b;
  return b.reach !== undefined && covers(a, b.reach, round) ? a : b;
}

function covers({ reach }: TermPage, key: Packed, { reverse }: Round): boolean {
  return reach === undefined || (reverse ? key >= reach : key <= reach);
}

function isInField({ bytes, end }: StoredRow, { offsets }: WantedTerm): boolean {
  return offsets.some((offset) => (bytes[end - offset] as number) >= IN_FIELD);
}

/** Reports whether a lower term of the same record has the prefix too (invariant `each-record-once`). */
function repeatsPrefix({ bytes, end }: StoredRow, { offsets, term }: WantedTerm): boolean {
  return offsets.some((offset) => (bytes[end - offset] as number) % IN_FIELD >= term.length);
}
