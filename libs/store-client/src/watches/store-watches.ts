import { type Change, rangeAfter, type Row, type ScanRange, type WatchedKeys, watchedRange } from '@synod/messages';
import {
  type ClientPorts,
  MergedScan,
  readTimestamp,
  type ScanLimits,
  type ShardRouter,
  type SnapshotHolds,
  type TimestampClient,
} from '@synod/routing';
import { Backoff, type Call, callWithin, onAbort, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { isDropped, scopeOf } from './dropped-keys';
import { EqualWatches } from './equal-watches';
import { fullAt, startRecording } from './merged-changes';
import { Notices } from './notices';
import type { Reader, SharedReads } from './shared-reads';
import { WatchCursors, type WatchPosition } from './watch-cursor';

export interface WatchOptions {
  /** Cursor or timestamp after which to report; by default the present. */
  readonly after?: string | Timestamp | undefined;
  /** Whether to report the present rows first. Ignored with `after`. */
  readonly snapshot?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  /** Whether to yield an empty batch at the start, and whenever an idle watch has renewed its position. */
  readonly progress?: boolean | undefined;
  /** Signal that ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit for each wait for the cluster. By default, only the start has one. */
  readonly timeoutUs?: number | undefined;
  /** Maximum number of rows in a batch of the snapshot, or of a drop. */
  readonly pageRows?: number | undefined;
  /** Ranges that the snapshot and drops leave out; see `KeyPrefix.hidden`. The caller filters the later changes, which equal watches share. */
  readonly hidden?: readonly ScanRange[] | undefined;
  /** Roots whose changes to report; by default those that a list of the keys reads. */
  readonly roots?: readonly ShardId[] | undefined;
  /** Form in which to report a drop: by default as the deletion of each key, in pages; or as one change with `dropped`. */
  readonly drops?: 'deletions' | 'ranges' | undefined;
}

export interface WatchBatch {
  readonly changes: readonly Change[];
  readonly cursor: string;
  /** Timestamp up to which all commits are reported, or that of the unfinished snapshot. */
  readonly ts: Timestamp;
  /** Whether more rows of the snapshot follow, or more deletions of a drop. */
  readonly partial: boolean;
}

export interface OpenWatch {
  /** Promise that resolves when the watch has fixed its starting point. `batches` reports the same errors. */
  readonly ready: Promise<void>;
  readonly batches: AsyncGenerator<WatchBatch, void>;
  /** Makes the watch read up to the present. With `progress`, it then yields a batch even if nothing has changed. */
  readonly askForProgress: () => void;
  /** Returns the time since which the started watch waits for an answer of the cluster; Infinity if it awaits none. */
  readonly waitingSinceUs: () => number;
}

interface Parts {
  readonly router: ShardRouter;
  readonly timestamps: TimestampClient;
  readonly holds: SnapshotHolds;
}

/** Starting point of a watch. */
interface Start extends WatchPosition {
  readonly hasSnapshot: boolean;
  /** Timestamp up to which the watch reads before it first waits. */
  readonly nowTs: Timestamp;
  readonly roots: readonly ShardId[];
  readonly cursors: WatchCursors;
}

const START_TIMEOUT_US = 30_000_000;
const PAGE_ROWS = 1_000;
/** Size at which a page of the snapshot ends. A watch keeps its page for as long as its reader pauses. */
const PAGE_BYTES = 1 << 20;

/** Opens the watches of one client. They end when the router is closed. */
export class StoreWatches {
  private notices: Notices | undefined;
  private equals: EqualWatches | undefined;

  constructor(
    private readonly ports: ClientPorts,
    private readonly parts: Parts,
  ) {}

  /** Begins a watch at once. Until its iteration starts, the watch holds nothing that must be released. */
  open(keys: WatchedKeys, options: WatchOptions): OpenWatch {
    this.notices ??= new Notices(this.ports, this.parts.router.routing);
    this.equals ??= new EqualWatches(this.ports, this.parts.router);
    const watch = new Watch(this.ports, this.parts, this.notices, this.equals, keys, options);
    const started = watch.start();
    const ready = started.then(() => undefined);
    ready.catch(() => undefined);
    return {
      ready,
      batches: watch.batches(started),
      askForProgress: () => watch.wake(undefined),
      waitingSinceUs: () => watch.waitingSinceUs,
    };
  }
}

/** One watch. It reads only when its caller asks for a batch, and between reads remembers no more than how far to read. */
class Watch {
  waitingSinceUs = Infinity;
  /** Highest timestamp that a notice has named. */
  private noticedTs = 0n;
  private wantsPresent = false;
  private woken: (() => void) | undefined;

  constructor(
    private readonly ports: ClientPorts,
    private readonly parts: Parts,
    private readonly notices: Notices,
    private readonly equals: EqualWatches,
    private readonly keys: WatchedKeys,
    private readonly options: WatchOptions,
  ) {}

  async start(): Promise<Start> {
    const { router, timestamps } = this.parts;
    const { after, snapshot = false, timeoutUs = START_TIMEOUT_US, signal } = this.options;
    const call = callWithin(this.ports.clock, timeoutUs, signal);
    const { clusterId } = await router.ready({ call });
    const { keys } = this;
    const { map } = router.routing;
    const roots = this.options.roots ?? (keys.isPrefix ? map.rootsOf(watchedRange(keys)) : [map.rootOf(keys.key)]);
    const cursors = new WatchCursors(clusterId, keys);
    const given = typeof after === 'string' ? cursors.parse(after) : after === undefined ? undefined : { ts: after };
    if (given !== undefined) await readTimestamp(timestamps, given.ts, 'the position of the watch', call);
    const [nowTs, sinceTs] = await Promise.all([
      timestamps.nextFor(call),
      startRecording(router, { roots, keys, keysOnly: true }, call),
    ]);
    if (given !== undefined)
      return { ...given, hasSnapshot: 'lastKey' in given && given.lastKey !== undefined, nowTs, roots, cursors };
    // A start before the leaders' record would cost a scan of the keys.
    const ts = sinceTs > nowTs ? sinceTs : nowTs;
    return { ts, hasSnapshot: snapshot, nowTs: ts, roots, cursors };
  }

  async *batches(started: Promise<Start>): AsyncGenerator<WatchBatch, void> {
    const cancels: (() => void)[] = [];
    // An abort releases everything, even if the caller never asks for another batch.
    const end = (): void => {
      for (const cancel of cancels.splice(0)) cancel();
      this.woken?.();
    };
    try {
      const start = await started;
      if (this.hasEnded()) return;
      const { keys } = this;
      const shard = start.roots.length === 1 ? start.roots[0] : undefined;
      const listening = this.notices.listen({ keys, shard, wake: (ts) => this.wake(ts) }, start.ts);
      const hold = start.hasSnapshot ? this.parts.holds.hold(start.ts) : undefined;
      const release = (): void => hold?.release();
      const reader = { position: start.ts, isNew: true };
      const { reads, leave } = this.equals.join(
        { roots: start.roots, keys, keysOnly: this.options.keysOnly ?? false },
        reader,
      );
      cancels.push(release, leave, () => listening.cancel());
      cancels.push(onAbort(this.options.signal, end), onAbort(this.parts.router.closed, end));
      if (start.hasSnapshot) yield* this.snapshot(start);
      yield* this.changes(start, reads, reader, (ts) => listening.expect(ts), release);
    } catch (error) {
      if (this.hasEnded()) return;
      throw error instanceof SynodError && error.kind === 'expired' ? expired(error) : error;
    } finally {
      end();
    }
  }

  private async *snapshot({ ts, lastKey: first, cursors }: Start): AsyncGenerator<WatchBatch, void> {
    const limits = { keysOnly: this.options.keysOnly, readTs: ts };
    for await (const { rows, lastKey, more } of this.pages(watchedRange(this.keys), first, limits))
      yield { changes: rows, cursor: cursors.format({ ts, lastKey: more ? lastKey : undefined }), ts, partial: more };
  }

  /** Yields the rows of a range that follow the key `first`, in pages that fit into a batch. */
  private async *pages(
    whole: ScanRange,
    first: Buffer | undefined,
    limits: Pick<ScanLimits, 'keysOnly' | 'readTs' | 'roots'>,
  ): AsyncGenerator<{ readonly rows: Row[]; readonly lastKey: Buffer | undefined; readonly more: boolean }, void> {
    const { router } = this.parts;
    const { hidden, pageRows: limit = PAGE_ROWS } = this.options;
    let scan: MergedScan | undefined;
    for (let lastKey = first, partial = true; partial && !this.hasEnded();) {
      const rest = lastKey === undefined ? whole : rangeAfter(whole, lastKey, { reverse: false });
      const { rows, more } = await this.persist(async (call) => {
        // A scan that has failed may have lost rows.
        const used = scan ?? new MergedScan(router, rest, { limit, pageBytes: PAGE_BYTES, hidden, ...limits });
        scan = undefined;
        const page = await used.nextPage(call);
        scan = used;
        return page;
      });
      do {
        const changes = rows.splice(0, fullAt(rows) + 1 || rows.length);
        [lastKey, partial] = [changes.at(-1)?.key ?? lastKey, more || rows.length > 0];
        yield { rows: changes, lastKey, more: partial };
      } while (rows.length > 0 && !this.hasEnded());
    }
  }

  /**
   * Yields the changes up to the last drop among them, with deletions in the place of each drop.
   * @returns the changes after that drop
   */
  private async *throughDrops(start: Start, changes: readonly Change[]): AsyncGenerator<WatchBatch, readonly Change[]> {
    let rest = changes;
    for (let drop; (drop = rest.find(({ dropped }) => dropped !== undefined)) !== undefined && !this.hasEnded();) {
      const { version } = drop;
      const earlier = rest.filter((change) => change.version < version);
      if (earlier.length > 0) yield wholeBatch(start, earlier, version - 1n);
      yield* this.deletions(
        start,
        version,
        rest.filter((change) => change.version === version),
      );
      rest = rest.filter((change) => change.version > version);
    }
    return rest;
  }

  /**
   * Yields the deletions of the drops in one commit. The shards name no keys, so the watch lists them in the snapshot just before the
   * commit, as fast as its caller reads.
   */
  private async *deletions(
    start: Start,
    version: Timestamp,
    commit: readonly Change[],
  ): AsyncGenerator<WatchBatch, void> {
    const drops = commit.flatMap(({ dropped }) => dropped ?? []);
    const { range, roots } = scopeOf(this.parts.router.routing.map, drops);
    const ts = version - 1n;
    const first = ts === start.ts ? start.lastDroppedKey : undefined;
    let hasBegun = first !== undefined;
    for await (const { rows, lastKey, more } of this.pages(range, first, { keysOnly: true, readTs: ts, roots })) {
      const changes: Change[] = rows
        .filter((row) => drops.some((drop) => isDropped(drop, row)))
        .map(({ key }) => ({ key, value: undefined, version }));
      if (!more) changes.push(...commit.filter(({ dropped }) => dropped === undefined));
      hasBegun ||= changes.length > 0;
      if (!more && hasBegun) yield wholeBatch(start, changes, version);
      else if (changes.length > 0)
        yield { changes, cursor: start.cursors.format({ ts, lastDroppedKey: lastKey }), ts, partial: true };
    }
  }

  /** @param caughtUp called whenever the watch has read all that it knows of */
  private async *changes(
    start: Start,
    reads: SharedReads,
    reader: Reader,
    expect: (afterTs: Timestamp) => void,
    caughtUp: () => void,
  ): AsyncGenerator<WatchBatch, void> {
    const { timestamps } = this.parts;
    const { progress = false, drops = 'deletions' } = this.options;
    const batchOf = (changes: readonly Change[]): WatchBatch => wholeBatch(start, changes, reader.position);
    let throughTs = start.nowTs;
    let owesBatch = progress && !start.hasSnapshot;
    // The hold of a long snapshot must last until the changes since then are read.
    this.wantsPresent ||= start.hasSnapshot;
    while (!this.hasEnded()) {
      if (reader.position < throughTs) {
        const before = reader.position;
        let changes = await this.persist((call) => reads.next(reader, throughTs, call));
        if (drops === 'deletions') changes = yield* this.throughDrops(start, changes);
        if (reader.position === before)
          await new Backoff(this.parts.router.waits).pause({ ...UNLIMITED, signal: this.options.signal });
        if (changes.length === 0 || this.hasEnded()) continue;
        owesBatch = false;
        yield batchOf(changes);
      } else if (owesBatch) {
        owesBatch = false;
        yield batchOf([]);
      } else if (this.wantsPresent) {
        [this.wantsPresent, owesBatch] = [false, progress];
        throughTs = await this.persist((call) => timestamps.nextFor(call));
      } else if (this.noticedTs > throughTs) throughTs = this.noticedTs;
      else {
        caughtUp();
        expect(reader.position);
        await new Promise<void>((resolve) => (this.woken = resolve));
      }
    }
  }

  /** @param ts timestamp up to which to read; undefined for the present */
  wake(ts: Timestamp | undefined): void {
    if (ts === undefined) this.wantsPresent = true;
    else if (ts > this.noticedTs) this.noticedTs = ts;
    this.woken?.();
  }

  /** Repeats a read until the cluster answers, or until the watch's time limit. */
  private async persist<T>(read: (call: Call) => Promise<T>): Promise<T> {
    const { clock, log } = this.ports;
    const { timeoutUs, signal } = this.options;
    const call = timeoutUs === undefined ? { ...UNLIMITED, signal } : callWithin(clock, timeoutUs, signal);
    this.waitingSinceUs = clock.monotonicUs();
    for (const backoff = new Backoff(this.parts.router.waits); ;) {
      try {
        const answer = await read(call);
        this.waitingSinceUs = Infinity;
        return answer;
      } catch (error) {
        if (!(error instanceof SynodError) || (error.kind !== 'unavailable' && error.kind !== 'overloaded'))
          throw error;
        if (this.hasEnded() || clock.monotonicUs() >= call.deadlineUs || error.details.reason === 'other-cluster')
          throw error;
        log.debug('a watch waits for the cluster', { reason: error.message });
        await backoff.pause(call, error);
      }
    }
  }

  private hasEnded(): boolean {
    return this.options.signal?.aborted === true || this.parts.router.closed.aborted;
  }
}

function wholeBatch({ cursors }: Start, changes: readonly Change[], ts: Timestamp): WatchBatch {
  return { changes, cursor: cursors.format({ ts }), ts, partial: false };
}

function expired(cause: SynodError): SynodError {
  return new SynodError(
    'expired',
    "the watch is further behind than the store's retention time; begin again with a snapshot, or raise `synod settings --retention`",
    { cause },
  );
}
