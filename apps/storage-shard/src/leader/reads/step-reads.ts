import type { Lead, ScanRange } from '@synod/messages';
import { type ByteRange, keyOfPlace, type Layout, type RowCursor, type ViewRange } from '@synod/records';
import type { Work } from '@synod/runtime';
import type { PagePause, StoredVersions } from '@synod/table-engine';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import { keyText } from '../../state/rows/key-text';
import { snapshotExpired } from '../gc/gc-requests';
import type { Term } from '../leadership';
import type { Latch } from '../pipeline/write-pipeline';
import type { RequestHost } from '../shard-host';
import { keysIn, readPage } from './reads';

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
   * Reads a page of a range.
   * @param epoch number of the shard's splits that the caller knows of
   */
  scan(range: PartedRange, limit: number, epoch: number, work: PausingWork): Promise<StoredVersions> {
    const { host, readTs } = this;
    const { start, end, reverse, keysOnly, parts, isRead } = range;
    host.leadership.assertStill(this.term);
    const read = host.reads.range(start, end, readTs, undefined, epoch, isRead);
    read.catchUp = () => this.awaitLatches((keys) => keysIn(keys, start, end, isRead).length > 0);
    return readPage(new Map([[host.parts.shard, read]]), range, work, ([rows], slice) =>
      rows.storedPage({ start, end, parts, timestamp: readTs, limit, reverse, keysOnly, slice }, work.pause),
    ) as Promise<StoredVersions>;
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
    const mayLackKeys = state.dispute !== undefined || !state.ownership.ownsCollection(layout.prefix);
    // The cursor has a snapshot of the store, so checks at this moment hold for all its rows.
    return host.rows.read(mayLackKeys ? { keys: places.map((place) => keyOfPlace(layout, place)) } : {}, ({ rows }) => {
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
  readonly pause: PagePause;
}

/** Range of which a page may read only some parts. */
export interface PartedRange extends ViewRange {
  /** Parts in the order of reading. */
  readonly parts?: readonly ScanRange[];
  /** Reports whether a key of the range lies in one of the parts. */
  readonly isRead?: (key: Key) => boolean;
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

export function namesOf({ prefix }: Layout, places: readonly ByteRange[]): Key[] {
  const head = keyText(prefix);
  return places.map(({ bytes, start, end }) => head + bytes.toString('latin1', start, end));
}
