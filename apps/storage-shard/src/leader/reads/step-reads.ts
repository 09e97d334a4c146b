import type { Lead, ScanRange } from '@synod/messages';
import { type ByteRange, keyOfPlace, type Layout, type RowCursor, type ViewRange } from '@synod/records';
import { compareBytes, partitionPoint, type Work } from '@synod/runtime';
import type { Part, Parts, StoredReading, StoredVersions } from '@synod/table-engine';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import { keyBytes, keyText } from '../../state/rows/key-text';
import { snapshotExpired } from '../gc/gc-requests';
import type { Term } from '../leadership';
import type { Latch } from '../pipeline/write-pipeline';
import type { RequestHost } from '../shard-host';
import { keysIn, type RangeRead, readPage } from './reads';

const NO_ROWS: StoredVersions = { entries: [], resume: undefined };

/**
 * Reads of one step of a query, at the leader of one shard. They take the steps of `ShardReads`, but leave the rows in the store's memory.
 *
 * Invariant `confirmed-once-per-step`: the leader is confirmed after the snapshot's timestamp was issued, by a majority or by the client's
 * attester. Any later leader, and any later batch, writes above that timestamp. So the reads need no further confirmation, and wait only
 * for the batches that were in flight at the start.
 */
export class StepReads {
  /** @param latches batches in flight that may still write at or below `readTs` */
  constructor(
    private readonly host: RequestHost,
    private readonly term: Term,
    readonly readTs: Timestamp,
    private latches: readonly Latch[],
  ) {}

  /**
   * Reads pages with one snapshot of the store, and one round of checks. A dispute between their ranges fails them too.
   * @param epoch number of the shard's splits that the caller knows of
   */
  async scan(wanted: readonly WantedPage[], epoch: number, work: PausingWork): Promise<StoredVersions[]> {
    const { host, readTs } = this;
    const [only, other] = wanted as [WantedPage, WantedPage?];
    const range = other === undefined ? only : hullOf(wanted);
    const { start, end } = range;
    let pages: StoredVersions[] = [];
    const isRead = (key: Key): boolean => {
      const bytes = keyBytes(key);
      return wanted.some((page, at) => covers(page, pages[at]?.resume, bytes));
    };
    host.leadership.assertStill(this.term);
    const read = host.reads.range(start, end, readTs, undefined, epoch, isRead);
    const own: RangeRead = {
      ...read,
      catchUp: () => this.awaitLatches((keys) => keysIn(keys, start, end, isRead).length > 0),
      begin: () => {
        pages = [];
        return read.begin();
      },
    };
    await readPage(new Map([[host.parts.shard, own]]), range, work, async ([rows], slice) => {
      pages = await rows.storedPages(wanted, { timestamp: readTs, slice, pause: work.pause });
      return other === undefined ? (pages[0] as StoredVersions) : NO_ROWS;
    });
    // A shard that is known to be empty has read no page.
    return pages.length > 0 ? pages : wanted.map(() => NO_ROWS);
  }

  async locate(layout: Layout, places: readonly ByteRange[]): Promise<RowCursor> {
    const { host, readTs } = this;
    const { stateMachine: state } = host;
    this.latches = this.latches.filter((latch) => !latch.isReleased);
    if (this.latches.length > 0 || !state.locks.isEmpty) {
      const names = namesOf(layout, places);
      await this.awaitLatches((keys) => names.some((name) => keys.has(name)));
      await host.gate.awaitIntents(names, readTs);
    }
    host.leadership.assertStill(this.term);
    const inDoubt =
      state.dispute !== undefined ? places : state.ownership.ownsCollection(layout.prefix) ? undefined : endsOf(places);
    // The cursor has a snapshot of the store, so checks at this moment hold for all its rows.
    return host.rows.read(inDoubt ? { keys: inDoubt.map((place) => keyOfPlace(layout, place)) } : {}, ({ rows }) => {
      if (readTs < rows.safePoint) throw snapshotExpired(readTs);
      return rows.cursorAt(readTs, layout.prefix, places);
    });
  }

  async awaitLatches(overlaps: (keys: ReadonlySet<Key>) => boolean): Promise<void> {
    const met = this.latches.filter((latch) => !latch.isReleased && latch.meets(overlaps));
    if (met.length > 0) await this.host.gate.afterLatches(met, true);
  }
}

export interface PausingWork extends Work {
  /** Ends the slice if it is used up. */
  readonly pause: StoredReading['pause'];
}

/** Page that a step asks for. */
export interface WantedPage extends ViewRange {
  readonly limit: number;
  /** Parts of the range to read; by default all of it. */
  readonly parts?: Parts;
}

/** Returns the smallest range that holds some others. */
export function hullOf(ranges: readonly ScanRange[]): ScanRange {
  let { start, end } = ranges[0] as ScanRange;
  for (const range of ranges) {
    if (compareBytes(range.start, start) < 0) ({ start } = range);
    if (compareBytes(range.end, end) > 0) ({ end } = range);
  }
  return { start, end };
}

/** Reports whether a write to a key may change a page that ends before `resume`. */
export function covers({ start, end, reverse, parts }: WantedPage, resume: Buffer | undefined, key: Buffer): boolean {
  if (compareBytes(key, start) < 0 || compareBytes(key, end) >= 0) return false;
  if (resume !== undefined && (reverse ? compareBytes(key, resume) <= 0 : compareBytes(key, resume) >= 0)) return false;
  if (parts === undefined) return true;
  const { prefix, list } = parts;
  const place = key.toString('latin1', prefix.length);
  const isPassed = (part: Part): boolean => (reverse ? place < part.start : place >= part.end);
  const part = list[partitionPoint(list.length, (at) => isPassed(list[at] as Part))] as Part;
  return part.start <= place && place < part.end;
}

/** State of a shard's leader at the arrival of a step. */
export interface Arrival {
  readonly term: Term;
  readonly latches: readonly Latch[];
  readonly safePoint: Timestamp;
  /** Leadership that the client's attester must confirm; undefined if a majority has confirmed the leader. */
  readonly lead: Lead | undefined;
}

/** Confirms the leader for one step. @throws {SynodError} `not-leader` */
export async function arrive(host: RequestHost, attested: true | undefined): Promise<Arrival> {
  host.checkHasSpan();
  const term = host.leadership.current();
  const { latches } = host.pipeline;
  const { safePoint } = host.stateMachine.limits;
  return { term, latches, safePoint, lead: await host.gate.afterLatches([], attested) };
}

/** Returns the lowest and the highest of some places. A span that has both has all. */
function endsOf(places: readonly ByteRange[]): ByteRange[] {
  let [lowest] = places;
  if (lowest === undefined) return [];
  let highest = lowest;
  for (const place of places) {
    if (isBelow(highest, place)) highest = place;
    else if (isBelow(place, lowest)) lowest = place;
  }
  return [lowest, highest];
}

export function isBelow(a: ByteRange, b: ByteRange): boolean {
  const length = Math.min(a.end - a.start, b.end - b.start);
  for (let at = 0; at < length; at++) {
    const order = (a.bytes[a.start + at] as number) - (b.bytes[b.start + at] as number);
    if (order !== 0) return order < 0;
  }
  return a.end - a.start < b.end - b.start;
}

export function namesOf({ prefix }: Layout, places: readonly ByteRange[]): Key[] {
  const head = keyText(prefix);
  return places.map(({ bytes, start, end }) => head + bytes.toString('latin1', start, end));
}
