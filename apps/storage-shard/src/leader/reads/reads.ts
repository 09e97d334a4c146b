import {
  isJobRowKey,
  packRows,
  type ShardLead,
  type RequestOf,
  type AnswerTo,
  TRANSACTION_BYTES_MAX,
  type NewestValue,
} from '@synod/messages';
import { type Clock, KEY_COST_BYTES, type Probes, successor, SynodError, tooLarge, type Work } from '@synod/runtime';
import { type ScanPage, surveyRange, type Version } from '@synod/table-engine';
import type { Key, Lock, Timestamp, ShardId } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import type { GuardedRows } from '../gate/guarded-rows';
import { snapshotExpired } from '../gc/gc-requests';
import { keyText } from '../../state/rows/key-text';
import type { ShardRowsReader } from '../../state/rows/shard-rows';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { Leadership } from '../leadership';
import type { ShardHostOptions } from '../options';
import type { KeyExpiry } from '../writes/key-expiry';
import { Emptiness } from './emptiness';
import { NEVER_WRITTEN, newestValues, prefetch, SliceTime } from './point-reads';

/** Time for which a batch of gets waits for the deletion of expired keys. The client then asks for each of these keys alone. */
const BATCH_WAIT_US = 50_000;

const NO_PAGE: Promise<ScanPage> = Promise.resolve({ entries: [], resume: undefined });

/** Amount that a read of many keys handles in one slice. It is that of a full `get`. */
const SLICE_BYTES = 1 << 20;
/** Time after which such a slice ends in any case. */
const SLICE_US = 4_000;

/** Steps that one shard takes around the read of a page. They run in this order, and from `begin` on again if `finish` returns false. */
export interface RangeRead {
  /** Waits until the shard has applied every write that the read must see. */
  catchUp(): Promise<unknown>;
  /**
   * Waits for the undecided transactions in the whole range, but only until `slice` begins, because they may lie beyond the page. This
   * step is optional: it saves a second read. Returns undefined if there are none.
   */
  awaitIntentsUntil(slice: Promise<void>): Promise<void> | undefined;
  /** Reports whether this replica has led without a break since the read arrived. */
  isLed(): boolean;
  /** Returns the rows; undefined if the shard is known to be empty. The caller must take its snapshot with no `await` in between. */
  begin(): ShardRowsReader | undefined;
  /** Checks the part `[from, to)` of the range, which the page covers. Returns false if undecided transactions may change that part. */
  finish(from: Buffer, to: Buffer | undefined): boolean;
  /** Waits for the transactions that `finish` has found. */
  awaitIntents(): Promise<void>;
  /** Receives the final page. */
  found(page: ScanPage): void;
}

/**
 * Serves reads on the shard's leader. Invariant `reads-see-stamped-writes`: if a write requested its timestamp before a read arrived, the
 * read waits for that write. A read never waits for later writes, so writers cannot starve readers.
 */
export class ShardReads {
  private readonly emptiness: Emptiness;
  /** Waits of `awaitLocksUntil`. All pages share them, so that they do not use up the places of requests that must wait. */
  private readonly sleeps = new Map<Lock, Promise<void>>();

  constructor(
    private readonly shard: ShardId,
    private readonly state: Pick<ShardStateMachine, 'locks' | 'limits' | 'memory' | 'rows'>,
    private readonly rows: GuardedRows,
    private readonly leadership: Leadership,
    private readonly gate: Gate,
    private readonly expiry: KeyExpiry,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {
    this.emptiness = new Emptiness(state);
  }

  /**
   * Reads the newest value of each key. Each key is a separate linearizable read. Only a key that seems to have expired needs the oracle.
   * @param onExpired whether to delete such a key, or to answer that it is locked
   */
  async get(
    request: RequestOf<'get'>,
    work: Work,
    onExpired: 'delete' | 'refuse' = 'delete',
  ): Promise<AnswerTo<'get'>> {
    const { keys, wait, attested } = request;
    const names = keys.map(keyText);
    const lead = await this.gate.catchUp((latched) => names.some((name) => latched.has(name)), attested);
    const fetching = this.prefetch(keys, 0);
    const wanted = fetching === undefined ? keys : keys.slice(0, await fetching);
    const slice = this.slice(work);
    if (slice !== undefined) await slice;
    const horizon = this.gate.newestIntentTs(names);
    if (wait) await this.gate.awaitIntents(names, horizon);
    const values = this.rows.read({ keys }, ({ rows }) =>
      newestValues(
        rows,
        wanted,
        this.ports.clock,
        (_, index) => this.gate.intentAtOrBelow(names[index] as Key, horizon) !== undefined,
      ),
    );
    const claimed = this.gate.claims.among(names);
    if (claimed !== undefined)
      for (const [index, found] of values.entries())
        if (found !== 'locked' && claimed.includes(names[index] as Key)) values[index] = { ...found, claimed: true };
    const isDue = (found: NewestValue | undefined): boolean =>
      found !== 'locked' && this.expiry.due.seemsOver(found?.deadline);
    if (!values.some(isDue)) return { kind: 'got', values, lead };
    if (onExpired === 'refuse')
      return { kind: 'got', values: values.map((found) => (isDue(found) ? 'locked' : found)), lead };
    const due = keys.filter((_, index) => isDue(values[index]));
    const hasEnded = await this.expiry.awaitDeletion(due, wait ? this.options.readWaitUs : BATCH_WAIT_US);
    if (hasEnded || !wait) return this.get(request, work, 'refuse');
    throw new SynodError('unavailable', `shard ${this.shard} cannot delete an expired key at the moment; try again`);
  }

  /**
   * Reads several keys at one timestamp.
   * @throws {SynodError} `not-leader`; `overloaded`; `expired`; `unavailable` if a conflicting transaction stayed undecided for too long
   */
  async read({ keys, readTs, attested }: RequestOf<'read'>, work: Work): Promise<AnswerTo<'read'>> {
    const names = keys.map(keyText);
    const lead = await this.gate.catchUp((latched) => names.some((key) => latched.has(key)), attested);
    await this.gate.awaitIntents(names, readTs);
    return this.rows.read({ keys }, async (state): Promise<AnswerTo<'read'>> => {
      let bytes = 0;
      let sliceBytes = 0;
      /** Undefined between two slices. */
      let time: SliceTime | undefined;
      let prefetchedCount = 0;
      const values: (Version & { claimed?: true })[] = [];
      for (const key of keys) {
        if (time === undefined) {
          const fetching = values.length < prefetchedCount ? undefined : this.prefetch(keys, values.length);
          if (fetching !== undefined) prefetchedCount = await fetching;
          sliceBytes = 0;
          time = new SliceTime(this.ports.clock, SLICE_US);
          const slice = this.slice(work);
          if (slice !== undefined) await slice;
        }
        let found: Version = state.rows.newest(key) ?? NEVER_WRITTEN;
        if (found.version > readTs) found = (await state.rows.readAt(key, readTs)) ?? NEVER_WRITTEN;
        if (found.deadline !== undefined && found.deadline <= readTs) this.expiry.due.reached(found.deadline);
        sliceBytes += KEY_COST_BYTES + (found.value?.length ?? 0);
        bytes += found.value?.length ?? 0;
        if (bytes > TRANSACTION_BYTES_MAX)
          throw tooLarge(`keys hold more than ${TRANSACTION_BYTES_MAX} bytes: read fewer`);
        this.checkRetained(readTs);
        values.push(this.gate.claims.isClaimed(names[values.length] as Key) ? { ...found, claimed: true } : found);
        if (sliceBytes >= SLICE_BYTES || values.length === prefetchedCount || time.endsAfterKey()) time = undefined;
      }
      return { kind: 'read', values, lead };
    });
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
  async scan({ start, end, limit, readTs, packed }: RequestOf<'scan'>, work: Work): Promise<AnswerTo<'scan'>> {
    const stop = end.length === 0 ? undefined : end;
    for (let from = start; ;) {
      const reads = new Map([[this.shard, this.range(from, stop, readTs)]]);
      const { entries, resume } = await readPage(reads, { start: from, end: stop }, work, ([rows], slice) =>
        rows.page(from, stop, readTs, limit, slice),
      );
      const rows = isJobRowKey(start) && !packed ? entries : entries.filter(({ key }) => !isJobRowKey(key));
      if (packed) return { kind: 'packed', rows: packRows(rows), resume };
      if (resume === undefined || rows.length > 0) return { kind: 'scan', rows, more: resume !== undefined };
      from = resume;
    }
  }

  /** Divides a key range into pieces and estimates their sizes. Does not wait for pending writes, because the sizes need not be exact. */
  async survey({ start, end, limit, pieceBytes }: RequestOf<'survey'>, work: Work): Promise<AnswerTo<'survey'>> {
    this.leadership.current();
    const options = { start, end: end.length === 0 ? undefined : end, limit, pieceBytes };
    await this.slice(work);
    // The footprint is empty, because the scans of the pieces are checked.
    const pieces = await this.rows.read({}, ({ rows }) => surveyRange(rows.keys.versions, rows.store, options));
    return { kind: 'surveyed', pieces };
  }

  /**
   * Starts the read of a page of `[start, end)`.
   * @param epoch number of the shard's splits that the client knows of
   * @param leads present if the client asks an attester. The read adds the leadership that the attester must confirm.
   * @param isRead present if the page reads only some parts of the range. The intents between them then do not block it.
   * @throws {SynodError} `not-leader`
   */
  range(
    start: Buffer,
    end: Buffer | undefined,
    readTs: Timestamp,
    leads?: ShardLead[],
    epoch = 0,
    isRead?: (key: Key) => boolean,
  ): RangeRead {
    const term = this.leadership.current();
    let undecided: Key[] = [];
    /** Moment of the search in the shard's rows; undefined if there was none. */
    let changeCount: number | undefined;
    const page = this.rows.page(epoch);
    return {
      catchUp: async () => {
        const lead = await this.gate.catchUp((latched) => keysIn(latched, start, end).length > 0, leads && true);
        if (lead !== undefined) leads?.push({ shard: this.shard, ...lead });
      },
      awaitIntentsUntil: (slice) => {
        const { locks } = this.state;
        const keys = locks.isEmpty ? [] : keysIn(locks.keysWithIntents(), start, end, isRead);
        return keys.length === 0 ? undefined : this.awaitLocksUntil(slice, keys, readTs);
      },
      isLed: () => this.leadership.isStill(term),
      begin: () => {
        this.leadership.assertStill(term);
        // List the intents before reading. The page would miss a transaction that commits during the read.
        undecided = [...this.state.locks.keysWithIntents()].filter((key) => this.gate.intentAtOrBelow(key, readTs));
        const rows = page.begin();
        changeCount = this.emptiness.holdsAt(readTs) ? undefined : this.emptiness.changeCount;
        return changeCount === undefined ? undefined : rows;
      },
      finish: (from, to) => {
        page.finish(from, to);
        this.checkRetained(readTs);
        // Intents beyond this page do not block it.
        if (undecided.length > 0) undecided = keysIn(undecided, from, to, isRead);
        return undecided.length === 0;
      },
      awaitIntents: () => this.gate.awaitIntents(undecided, readTs),
      found: (found) => {
        if (changeCount !== undefined) this.emptiness.learn(found, { start, end }, readTs, changeCount);
      },
    };
  }

  /** Never rejects: the later steps of the page notice a refused slice or a lost leadership. */
  private async awaitLocksUntil(slice: Promise<void>, keys: readonly Key[], readTs: Timestamp): Promise<void> {
    const { gate, sleeps } = this;
    for (let index = 0; index < keys.length;) {
      const lock = gate.intentAtOrBelow(keys[index] as Key, readTs);
      if (lock === undefined) {
        index++;
        continue;
      }
      const sleep = sleeps.get(lock) ?? gate.waits.sleep(lock).finally(() => sleeps.delete(lock));
      sleeps.set(lock, sleep);
      const isOver = await Promise.race([slice.then(() => true), sleep]).catch(() => true);
      if (isOver === true) return;
    }
  }

  /** Prefetches keys if the disk is cold. Fails after the wait as `slice` does. */
  private prefetch(keys: readonly Buffer[], from: number): Promise<number> | undefined {
    return prefetch(this.rows, keys, this.ports.clock, from)?.finally(() => this.leadership.current());
  }

  /** Asks for a slice. Fails if this replica no longer leads after a wait, because its rows may have been erased meanwhile. */
  private slice(work: Work): Promise<unknown> | undefined {
    const slice = work.slice();
    if (slice === undefined) return undefined;
    return slice.then(() => this.leadership.current());
  }

  /**
   * Rejects a snapshot older than the safe point (invariant `reads-stay-above-the-safe-point`). Call this method after reading,
   * because the safe point can rise during the read.
   */
  private checkRetained(readTs: Timestamp): void {
    if (readTs >= this.state.limits.safePoint) return;
    this.ports.probes.sometimes('read-below-safe-point');
    throw snapshotExpired(readTs);
  }
}

/**
 * Reads one page from several shards, with the steps of `RangeRead` at each (invariant `reads-see-stamped-writes`).
 *
 * Invariant `waiting-adds-no-work`: the page takes its snapshot of the store before it waits for its slice. Otherwise it would have to step
 * over all keys that are written during the wait, which makes the next page wait longer still.
 * @param page must take its snapshot at once, and await `slice` before it reads
 * @param reads shards to read. One that loses its leader is removed from the map, but if it is the first, the read fails.
 */
export async function readPage(
  reads: Map<ShardId, RangeRead>,
  { start, end, reverse }: { start: Buffer; end: Buffer | undefined; reverse?: boolean },
  work: Work,
  page: (rows: [ShardRowsReader, ...ShardRowsReader[]], slice: Promise<void> | undefined) => Promise<ScanPage>,
): Promise<ScanPage> {
  const [shard] = reads.keys();
  const atEach = (step: (read: RangeRead) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      [...reads].map(([each, read]) =>
        step(read).catch((error: unknown) => {
          if (each === shard || !(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
          reads.delete(each);
        }),
      ),
    );
  await atEach((read) => read.catchUp());
  for (;;) {
    const slice = work.slice();
    if (slice !== undefined) {
      // The page may fail before it awaits the slice.
      slice.catch(() => undefined);
      for (const read of reads.values()) {
        const decided = read.awaitIntentsUntil(slice);
        if (decided !== undefined) await decided;
      }
    }
    for (const [each, read] of reads) if (each !== shard && !read.isLed()) reads.delete(each);
    const readers = [...reads.values()];
    const [first, ...others] = readers.map((read) => read.begin()).filter((rows) => rows !== undefined);
    if (shard === undefined) throw new Error('a page needs a shard');
    const found = await (first === undefined ? NO_PAGE : page([first, ...others], slice)).catch(
      async (error: unknown) => {
        // A page whose slice was refused has read nothing.
        await slice;
        // A disputed row may be unreadable.
        for (const read of readers) read.finish(start, end);
        throw error;
      },
    );
    await slice;
    const { resume } = found;
    const [from, to] = resume === undefined ? [start, end] : reverse ? [successor(resume), end] : [start, resume];
    if (readers.filter((read) => !read.finish(from, to)).length === 0) {
      for (const read of readers) read.found(found);
      return found;
    }
    await atEach((read) => read.awaitIntents());
  }
}

export function keysIn(
  keys: Iterable<Key>,
  start: Buffer,
  end: Buffer | undefined,
  isRead?: (key: Key) => boolean,
): Key[] {
  const [from, to] = [keyText(start), end === undefined ? undefined : keyText(end)];
  return [...keys].filter((key) => key >= from && (to === undefined || key < to) && isRead?.(key) !== false);
}
