// The entries of each term sort by key, and a search needs the keys that all terms have. One round:
//   1. read a page of each term, from the same key on
//   2. take the page that reaches furthest: its term is the rarest here, and its keys are the candidates
//   3. find each candidate in the other pages, or else look it up
// So a round passes a page of the rarest term, however common the others are. It needs no statistics, and few round trips.
import { KEY_BYTES_MAX } from '@synod/messages';
import { partitionPoint } from '@synod/runtime';
import type { Range } from '../conditions/ranges';
import { type ByteRange, type Layout, type Place, pointerTo, RECORDS } from '../layout';
import { headOf } from '../plans/positions';
import { type Run, shortened } from '../plans/runs';
import type { Search, WantedTerm } from '../plans/search';
import { placeInKey, readPlaces, type StepView, type StoredPage, type StoredRow, storedRowOf } from '../step-view';
import { elementEnd, HIGHEST, type Packed, packed, unpacked } from '../tuple';
import { IN_FIELD } from '../words/terms';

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
  readonly wanted: WantedTerm;
  /** Keys in the order of reading, each with the answer whether a searched field has the term. */
  readonly keys: Map<Packed, boolean>;
  /** Last key that the page covers; undefined if it covers all. */
  readonly reach: Packed | undefined;
}

/** Keys of the records with a prefix. Their entries sort by term first, so the list helps only when it is complete. */
interface PrefixList {
  readonly keys: Set<Packed>;
  next: Place;
  sorted?: Packed[];
}

/** Number of entries in the first page, after which a rare term has mostly ended; in a later page; and in all pages of a round. */
const ROWS_MAX = { firstPage: 128, page: 1_000, round: 4_000 } as const;
/** Entries of a prefix that are read for each candidate, and their limits for a walk. Beyond these, only the filter tests the prefix. */
const PREFIX = { rowsPerCandidate: 16, rowsMax: 20_000, bytesMax: 2 << 20 } as const;
/** Number of scans after which a transaction stays with the rarest term so far, because surplus ranges widen its conflicts. */
const TRANSACTION_SCANS = 16;

/** Reads the ranges of word indexes for one walk. */
export class WordJoin {
  private readonly prefixLists = new Map<string, PrefixList>();
  private readonly rarest = new Map<Search, WantedTerm>();
  private readonly used = { scans: 0, prefixRows: 0, prefixBytes: 0 };

  constructor(
    private readonly view: StepView,
    private readonly layout: Layout,
  ) {}

  /** @param range places of the leading term */
  async scan(run: Run, search: Search, range: Range, limit: number): Promise<JoinedPage> {
    const { whole, prefix } = search;
    const { source, reverse } = run;
    const lead = (whole[0] ?? prefix) as WantedTerm;
    if (whole.length + Number(prefix !== undefined) === 1) {
      const { rows, after } = await this.read(range.start, range.end, { reverse, limit });
      return { rows, after, passes: rows.map((row) => isInField(row, lead) && !repeatsPrefix(row, lead)) };
    }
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
        this.used.scans === 0 ? ROWS_MAX.firstPage : ROWS_MAX.page,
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

  private async join({ sourceNumber }: Run, search: Search, round: Round): Promise<TermPage> {
    const { whole, prefix } = search;
    const kept = this.view.isWritable === true && this.used.scans >= TRANSACTION_SCANS && this.rarest.get(search);
    const pages = await Promise.all((kept ? [kept] : whole).map((wanted) => this.pageOf(wanted, round)));
    this.used.scans += pages.length;
    let best = pages.reduce((a, b) => sparserOf(a, b, round));
    this.rarest.set(search, best.wanted);
    if (prefix !== undefined) {
      const list = await this.readPrefix(sourceNumber, prefix, round, best.reach === undefined ? 0 : round.limit);
      if (list.sorted !== undefined) {
        best = sparserOf(best, pageIn(list.sorted, prefix, round), round);
        for (const key of best.keys.keys()) if (!list.keys.has(key)) best.keys.set(key, false);
      }
    }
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

  /** Extends the list of a prefix, at about the cost of testing some candidates by their records. */
  private async readPrefix(
    sourceNumber: number,
    prefix: WantedTerm,
    { base }: Round,
    candidateCount: number,
  ): Promise<PrefixList> {
    const { layout, used, prefixLists } = this;
    const head = base + prefix.term;
    const list = prefixLists.get(`${sourceNumber}${head}`) ?? { keys: new Set<Packed>(), next: head };
    prefixLists.set(`${sourceNumber}${head}`, list);
    for (let left = candidateCount * PREFIX.rowsPerCandidate; left > 0 && list.sorted === undefined;) {
      if (used.prefixRows >= PREFIX.rowsMax || used.prefixBytes >= PREFIX.bytesMax) break;
      const { rows, after } = await this.read(list.next, head + HIGHEST, {
        reverse: false,
        limit: Math.min(left, ROWS_MAX.page),
      });
      left -= rows.length;
      used.prefixRows += rows.length;
      for (const row of rows) {
        const place = layout.placeOf(row.key);
        used.prefixBytes += place.length;
        if (isInField(row, prefix)) list.keys.add(place.slice(elementEnd(place, base.length)));
      }
      if (after === undefined) list.sorted = [...list.keys].sort();
      else list.next = `${layout.placeOf(after)}\0`;
    }
    return list;
  }

  private read(from: Place, to: Place, { reverse, limit }: Pick<Round, 'reverse' | 'limit'>): Promise<StoredPage> {
    const { layout } = this;
    const [start, end] = [shortened(layout, from), shortened(layout, to)];
    if (start >= end) return Promise.resolve({ rows: [], after: undefined });
    return this.view.scan({ start: layout.keyAt(start), end: layout.keyAt(end), reverse, keysOnly: false }, limit);
  }
}

function pageIn(sorted: readonly Packed[], wanted: WantedTerm, { from, to, reverse, limit }: Round): TermPage {
  const rest = sorted.slice(
    ...[from, to].map((bound) => partitionPoint(sorted.length, (at) => (sorted[at] as Packed) < bound)),
  );
  const keys = (reverse ? rest.reverse() : rest).slice(0, limit);
  return {
    wanted,
    keys: new Map(keys.map((key) => [key, true])),
    reach: rest.length > limit ? keys.at(-1) : undefined,
  };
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
