import {
  isJobRowKey,
  type Lead,
  packRows,
  SCAN_ROWS_MAX,
  type StorageRequest,
  type StorageResponse,
  TRANSACTION_BYTES_MAX,
} from '@synod/messages';
import { type Clock, KEY_COST_BYTES, type Probes, SynodError, type Work } from '@synod/runtime';
import type { ScanPage, Version } from '@synod/store';
import { type Key, type Lock, type Timestamp } from '@synod/two-phase-commit';
import type { ShardClaims } from '../gate/shard-claims';
import type { Dispute } from '../../state/disputes/dispute';
import { snapshotExpired } from '../gc/floor-requests';
import { keyText, printableKey } from '../../state/rows/key-text';
import type { ShardRowsReader } from '../../state/rows/shard-rows';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { Leadership } from '../leadership';
import type { LockWaits } from '../gate/lock-waits';
import { NEVER_WRITTEN, newestValues } from './newest-values';
import type { ShardHostOptions } from '../options';
import type { Sequencer } from '../pipeline/sequencer';

type Request<K extends StorageRequest['kind']> = StorageRequest & { kind: K };

/** Amount that a read of many keys handles in one slice. It is that of a full `get`. */
const SLICE_BYTES = 1 << 20;

/** Steps that one shard takes around the read of a page. They run in this order, and from `begin` on again if `finish` returns false. */
export interface RangeRead {
  /** Waits until the shard has applied every write that the read must see. */
  catchUp(): Promise<unknown>;
  /** Reports whether this replica has led without a break since the read arrived. */
  isLed(): boolean;
  /** Returns the rows. The caller must take its snapshot with no `await` in between. */
  begin(): ShardRowsReader;
  /** Checks the part `[from, to)` of the range, which the page covers. Returns false if undecided transactions may change that part. */
  finish(from: Buffer, to: Buffer | undefined): boolean;
  /** Waits for the transactions that `finish` has found. */
  awaitIntents(): Promise<void>;
}

/**
 * Serves reads on the shard's leader. Invariant `reads-see-stamped-writes`: if a write requested its timestamp before a read arrived, the
 * read waits for that write. A read never waits for later writes, so writers cannot starve readers.
 */
export class ShardReads {
  constructor(
    private readonly state: ShardStateMachine,
    private readonly leadership: Leadership,
    private readonly sequencer: Sequencer,
    private readonly waits: LockWaits,
    private readonly claims: ShardClaims,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /** Reads the newest value of each key, without asking the oracle. Each key is a separate linearizable read. */
  async get({ keys, wait, attested }: Request<'get'>, work: Work): Promise<StorageResponse> {
    const names = keys.map(keyText);
    const lead = await this.catchUp((latched) => names.some((name) => latched.has(name)), attested);
    const slice = this.slice(work);
    if (slice !== undefined) await slice;
    const horizon = this.newestIntentTs(names);
    if (wait) await this.waitForIntents(names, horizon);
    this.state.dispute?.checkKeys(names);
    const values = newestValues(
      this.state.rows,
      keys,
      (_, index) => this.intentAtOrBelow(names[index] as Key, horizon) !== undefined,
    );
    return { kind: 'got', values, lead };
  }

  /**
   * Reads several keys at one timestamp.
   * @throws {SynodError} `not-leader`; `overloaded`; `expired`; `unavailable` if a conflicting transaction stayed undecided for too long
   */
  async read({ keys, readTs, attested }: Request<'read'>, work: Work): Promise<StorageResponse> {
    const names = keys.map(keyText);
    const lead = await this.catchUp((latched) => names.some((key) => latched.has(key)), attested);
    await this.waitForIntents(names, readTs);
    this.state.dispute?.checkKeys(names);
    let bytes = 0;
    let sliceBytes = Infinity;
    const values: (Version & { claimed?: true })[] = [];
    for (const key of keys) {
      if (sliceBytes >= SLICE_BYTES) {
        sliceBytes = 0;
        const slice = this.slice(work);
        if (slice !== undefined) await slice;
      }
      let found = this.state.rows.newest(key) ?? NEVER_WRITTEN;
      if (found.version > readTs) found = (await this.state.rows.readAt(key, readTs)) ?? NEVER_WRITTEN;
      sliceBytes += KEY_COST_BYTES + (found.value?.length ?? 0);
      bytes += found.value?.length ?? 0;
      if (bytes > TRANSACTION_BYTES_MAX)
        throw new SynodError('invalid-argument', `keys hold more than ${TRANSACTION_BYTES_MAX} bytes: read fewer`);
      this.checkRetained(readTs);
      values.push(this.claims.isClaimed(names[values.length] as Key) ? { ...found, claimed: true } : found);
    }
    this.state.dispute?.checkKeys(names);
    return { kind: 'read', values, lead };
  }

  /**
   * Returns up to `limit` key-value pairs from the start of a range. An empty `end` means no upper bound. If the response sets `more`,
   * resume the scan after the last returned key.
   *
   * The internal rows of MapReduce jobs are normally left out. Only an unpacked scan that starts at the key of such a row returns them.
   *
   * A packed scan may return an empty page even though more rows follow. This avoids a request timeout when the scan has to skip many keys
   * that are deleted or newer than the snapshot.
   */
  async scan({ start, end, limit, readTs, packed }: Request<'scan'>, work: Work): Promise<StorageResponse> {
    const stop = end.length === 0 ? undefined : end;
    for (let from = start; ;) {
      const page = await this.page(from, stop, limit, readTs, work);
      const { entries, resume } = page;
      const rows = isJobRowKey(start) && !packed ? entries : entries.filter(({ key }) => !isJobRowKey(key));
      if (packed) return { kind: 'packed', rows: packRows(rows), resume };
      if (resume === undefined || rows.length > 0) return { kind: 'scan', rows, more: resume !== undefined };
      from = resume;
    }
  }

  /** Divides a key range into pieces and estimates their sizes. Does not wait for pending writes, because the sizes need not be exact. */
  async survey({ start, end, limit, pieceBytes }: Request<'survey'>, work: Work): Promise<StorageResponse> {
    this.leadership.current();
    const options = { start, end: end.length === 0 ? undefined : end, limit, pieceBytes };
    await this.slice(work);
    return { kind: 'surveyed', pieces: await this.state.rows.survey(options) };
  }

  /**
   * Starts the read of a page of `[start, end)`.
   * @param checkPresent throws if this replica's rows may have been erased
   * @throws {SynodError} `not-leader`
   */
  range(
    start: Buffer,
    end: Buffer | undefined,
    readTs: Timestamp,
    checkPresent: () => void = () => undefined,
  ): RangeRead {
    const term = this.leadership.current();
    let undecided: Key[] = [];
    let dispute: Dispute | undefined;
    return {
      catchUp: () => this.catchUp((latched) => keysIn(latched, start, end).length > 0),
      isLed: () => this.leadership.isStill(term),
      begin: () => {
        this.leadership.assertStill(term);
        // List the intents before reading. The page would miss a transaction that commits during the read.
        undecided = [...this.state.locks.keysWithIntents()].filter((key) => this.intentAtOrBelow(key, readTs));
        // The page is a snapshot, so a dispute that is settled during the read still counts.
        ({ dispute } = this.state);
        return this.state.rows;
      },
      finish: (from, to) => {
        checkPresent();
        (dispute ?? this.state.dispute)?.checkRange(from, to);
        this.checkRetained(readTs);
        // Intents beyond this page do not block it.
        if (undecided.length > 0) undecided = keysIn(undecided, from, to);
        return undecided.length === 0;
      },
      awaitIntents: () => this.waitForIntents(undecided, readTs),
    };
  }

  private async page(
    start: Buffer,
    end: Buffer | undefined,
    limit: number,
    readTs: Timestamp,
    work: Work,
  ): Promise<ScanPage> {
    const read = this.range(start, end, readTs);
    await read.catchUp();
    for (;;) {
      await work.slice();
      const page = await read
        .begin()
        .page(start, end, readTs, limit)
        .catch((error: unknown) => {
          // A disputed row may be unreadable.
          read.finish(start, end);
          throw error;
        });
      if (read.finish(start, page.resume ?? end)) return page;
      await read.awaitIntents();
    }
  }

  /** Asks for a slice. Fails if this replica no longer leads after a wait, because its rows may have been erased meanwhile. */
  private slice(work: Work): Promise<unknown> | undefined {
    const slice = work.slice();
    if (slice === undefined) return undefined;
    return slice.then(() => this.leadership.current());
  }

  /**
   * Rejects a snapshot older than the garbage-collection floor (invariant `reads-stay-above-the-floor`). Call this method after reading,
   * because the floor can rise during the read.
   */
  private checkRetained(readTs: Timestamp): void {
    if (readTs >= this.state.limits.floor) return;
    this.ports.probes.sometimes('read-below-floor');
    throw snapshotExpired(readTs);
  }

  /**
   * Waits until this replica has applied every write that a read must see, including writes accepted by other leaders.
   * @param overlaps reports whether the read touches any key in the in-flight write batch
   * @param attested whether the client asks an attester
   * @returns the leadership that the attester must confirm; undefined if a majority has confirmed this leader
   */
  private catchUp(overlaps: (latched: ReadonlySet<Key>) => boolean, attested?: true): Promise<Lead | undefined> {
    const { latch } = this.sequencer;
    const barrier = (): Promise<Lead | undefined> => {
      // No attester confirms an error, and the dispute of a deposed leader may be over.
      const lead = attested && this.state.dispute === undefined ? this.leadership.lead() : undefined;
      return lead === undefined ? this.leadership.barrier('local') : Promise.resolve(lead);
    };
    if (latch === undefined || !overlaps(latch.keys)) return barrier();
    this.ports.probes.sometimes('read-met-latch');
    return latch.released.then(barrier);
  }

  /** Waits until these keys have no pending writes that could commit at or below `readTs`. */
  private async waitForIntents(keys: readonly Key[], readTs: Timestamp): Promise<void> {
    const { clock, probes } = this.ports;
    const giveUpUs = clock.monotonicUs() + this.options.readWaitUs;
    for (const key of keys) {
      for (let lock = this.intentAtOrBelow(key, readTs); lock !== undefined; lock = this.intentAtOrBelow(key, readTs)) {
        this.state.dispute?.checkKeys([key]);
        if (clock.monotonicUs() >= giveUpUs) throw inDoubtTooLong(key);
        probes.sometimes('read-met-intent');
        await this.waits.wait(lock);
      }
    }
  }

  /**
   * Returns the highest prepare timestamp of the write intents on these keys; 0 if there are none. Intents created after the next commit
   * will have higher timestamps.
   */
  private newestIntentTs(keys: readonly Key[]): Timestamp {
    let newest = 0n;
    for (const key of keys) {
      const lock = this.state.locks.intent(key);
      if (lock !== undefined && lock.prepTs > newest) newest = lock.prepTs;
    }
    return newest;
  }

  private intentAtOrBelow(key: Key, readTs: Timestamp): Lock | undefined {
    const lock = this.state.locks.intent(key);
    return lock !== undefined && mayCommitBelow(lock, readTs) ? lock : undefined;
  }
}

/** Reports whether the lock holder could commit with a timestamp at or below `readTs`. */
function mayCommitBelow(lock: Lock, readTs: Timestamp): boolean {
  return lock.prepTs <= readTs;
}

function keysIn(keys: Iterable<Key>, start: Buffer, end: Buffer | undefined): Key[] {
  const [from, to] = [keyText(start), end === undefined ? undefined : keyText(end)];
  return [...keys].filter((key) => key >= from && (to === undefined || key < to));
}

export function checkRowLimit(limit: number): void {
  if (limit < 1 || limit > SCAN_ROWS_MAX)
    throw new SynodError('invalid-argument', `limit is ${limit}: 1 to ${SCAN_ROWS_MAX}`);
}

function inDoubtTooLong(key: Key): SynodError {
  return new SynodError('unavailable', `key ${printableKey(key)} waits for another transaction; try again`);
}
