import { invariant } from '@synod/invariant';
import type { Cancel, StoreReader, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { entryOf, type KeySpace, type Version } from '../state/key-space';
import type { KeyValue, Revision } from '../state/requests';
import type { ChangeEvent, VersionPlace } from '../state/results';
import type { Span } from '../state/span';
import type { Applied } from '../state/state-machine';
import { SpanIndex } from './span-index';

/** Keys, start revision and options of a watch. */
export interface WatchRequest {
  readonly span: Span;
  /** Revision of the first event to deliver; 0 for new events only. */
  readonly startRevision: Revision;
  readonly withoutPuts: boolean;
  readonly withoutDeletes: boolean;
  /** Whether each event includes the previous value of its key, if that value is not compacted. */
  readonly previous: boolean;
}

export interface WatchedEvent {
  readonly type: 'put' | 'delete';
  readonly entry: KeyValue;
  readonly previous: KeyValue | undefined;
}

/** Receiver of a watch's events. Its methods are called only after `WatchHub.watch` has returned. */
export interface WatchSink {
  /**
   * Receives the next events, up to and including `revision`. A call covers one whole revision, or several if the watch is behind.
   * @returns false if the receiver is full; delivery then pauses until `resume` is called
   */
  deliver(events: readonly WatchedEvent[], revision: Revision): boolean;
  /** Cancels the watch, because the events it needs next have been compacted. */
  compacted(revision: Revision): void;
  /** Called when a lagging watch has caught up. */
  caughtUp?(): void;
}

export interface Watch {
  /** Whether the watch has caught up with the latest processed revision. */
  readonly caughtUp: boolean;
  /** Revision up to which the watch has received all of its events. */
  readonly through: Revision;
  /** Latest revision of the watched key space. */
  readonly revision: Revision;
  /** Resumes event delivery. The receiver calls this method when it can accept more events. */
  resume(): void;
  cancel(): void;
}

/** Batch size for a watch that is catching up, in events. The number matches etcd's limit on revisions per response. */
const CATCH_UP_EVENTS = 1_000;
/** Size limit for a lagging watch's catch-up batch, in bytes of keys and values. The client must hold a whole batch in memory. */
const CATCH_UP_BYTES = 256 * 1024;

interface Watcher {
  readonly request: WatchRequest;
  readonly sink: WatchSink;
  /**
   * First revision that this watch still has to process. For a live watch it is only a lower bound, because changes of other keys do not
   * advance it.
   * Invariant `watch-loses-nothing`: the watch receives every event that matches its request.
   */
  next: Revision;
  /** Whether the receiver has room for more events. */
  ready: boolean;
  cancelled: boolean;
}

/**
 * Delivers events to watches, in log order. If a receiver is slow, its watch reads the missed events from the store later.
 *
 * Source: etcd, mvcc/watchable_store.go, synced and unsynced watchers.
 */
export class WatchHub implements BackgroundTask {
  private readonly watchers = new Set<Watcher>();
  /** Watches that catch up from the stored history. All others are live: they receive each event when it is applied. */
  private readonly lagging = new Set<Watcher>();
  private readonly index = new SpanIndex<Watcher>();
  private cancelCatchUp: Cancel | undefined;
  private now: Revision;

  constructor(
    private readonly keySpace: KeySpace,
    private readonly store: StoreReader,
    private readonly timers: Timers,
  ) {
    this.now = keySpace.meta(store).revision;
  }

  /** Latest revision that has been processed for the watches. */
  get revision(): Revision {
    return this.now;
  }

  get size(): number {
    return this.watchers.size;
  }

  /** Number of watches that are still catching up. */
  get behindCount(): number {
    return this.lagging.size;
  }

  list(): { readonly span: Span; readonly live: boolean }[] {
    return [...this.watchers].map((watcher) => ({ span: watcher.request.span, live: !this.lagging.has(watcher) }));
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    const next = request.startRevision > 0n ? request.startRevision : this.now + 1n;
    const watcher: Watcher = { request, sink, next, ready: true, cancelled: false };
    const { lagging } = this;
    this.watchers.add(watcher);
    this.index.add(request.span, watcher);
    if (next <= this.now) lagging.add(watcher);
    if (lagging.has(watcher)) this.catchUpLater();
    const revision = (): Revision => this.now;
    const through = (): Revision => this.nextOf(watcher) - 1n;
    return {
      get caughtUp() {
        return !lagging.has(watcher) && !watcher.cancelled;
      },
      get through() {
        return through();
      },
      get revision() {
        return revision();
      },
      resume: () => {
        watcher.ready = true;
        if (lagging.has(watcher)) this.catchUpLater();
      },
      cancel: () => this.end(watcher),
    };
  }

  /** Delivers a store transaction's changes to all up-to-date watches. */
  applied({ changes }: Pick<Applied, 'changes'>): void {
    for (const { revision, events } of changes) {
      invariant(revision === this.now + 1n, 'watch-loses-nothing', () => `${revision} after ${this.now}`);
      this.now = revision;
      this.deliver(events, revision, (watcher) => !this.lagging.has(watcher));
    }
  }

  /** Cancels every watch for which `ends` returns true. Each canceled watch receives a compaction error at `revision`. */
  endAsCompacted(ends: (request: WatchRequest) => boolean, revision: Revision): void {
    for (const watcher of [...this.watchers].filter(({ request }) => ends(request))) {
      this.end(watcher);
      watcher.sink.compacted(revision);
    }
  }

  /** Resumes the watches after a snapshot is installed. Each watch reads its missed events from the new state. */
  reloaded(): void {
    for (const watcher of this.watchers) watcher.next = this.nextOf(watcher);
    this.now = this.keySpace.meta(this.store).revision;
    for (const watcher of this.watchers) if (watcher.next <= this.now) this.lagging.add(watcher);
    if (this.behind().length > 0) this.catchUpLater();
  }

  stop(): void {
    this.cancelCatchUp?.();
    for (const watcher of this.watchers) this.end(watcher);
  }

  private end(watcher: Watcher): void {
    watcher.cancelled = true;
    this.watchers.delete(watcher);
    this.lagging.delete(watcher);
    this.index.delete(watcher.request.span, watcher);
  }

  /** Returns the first revision that a watch still has to process. */
  private nextOf(watcher: Watcher): Revision {
    return this.lagging.has(watcher) || watcher.next > this.now ? watcher.next : this.now + 1n;
  }

  /**
   * Delivers events up to `revision` to the watches that want them. The cost does not depend on the number of other watches.
   * @param takesPart selects the live watches or the lagging ones
   */
  private deliver(events: readonly ChangeEvent[], revision: Revision, takesPart: (watcher: Watcher) => boolean): void {
    if (this.watchers.size === 0) return;
    const batches = new Map<Watcher, WatchedEvent[]>();
    for (const event of events) {
      this.index.forEachAt(event.entry.key, (watcher) => {
        if (!takesPart(watcher) || !wants(watcher, event)) return;
        const batch = batches.get(watcher) ?? [];
        batch.push(this.watched(event, watcher.request.previous));
        batches.set(watcher, batch);
      });
    }
    for (const [watcher, batch] of batches) {
      // The receiver of an earlier batch may have cancelled this watch.
      if (watcher.cancelled) continue;
      watcher.next = revision + 1n;
      watcher.ready = watcher.sink.deliver(batch, revision);
      if (!watcher.ready && this.watchers.has(watcher)) this.lagging.add(watcher);
    }
  }

  private watched({ type, entry, previous }: ChangeEvent, withPrevious: boolean): WatchedEvent {
    const replaced = withPrevious && previous !== undefined ? this.keySpace.version(this.store, previous) : undefined;
    // If the previous version was a deletion, there is no previous value.
    return { type, entry, previous: replaced !== undefined && replaced.version > 0n ? entryOf(replaced) : undefined };
  }

  private catchUpLater(): void {
    this.cancelCatchUp ??= this.timers.after(0, () => {
      this.cancelCatchUp = undefined;
      this.catchUp();
    });
  }

  /** Replays the next batch of past events to lagging watches. */
  private catchUp(): void {
    const { compacted } = this.keySpace.meta(this.store);
    for (const watcher of this.behind()) {
      // The events of the compacted revision itself still exist, so a watch can start there.
      if (watcher.next >= compacted) continue;
      this.end(watcher);
      watcher.sink.compacted(compacted);
    }
    const behind = this.behind();
    const start = behind.reduce<Revision>((least, { next }) => (next < least ? next : least), this.now + 1n);
    const reached = start <= this.now ? this.walk(start) : this.now;
    for (const watcher of behind) {
      if (!watcher.ready || watcher.cancelled || watcher.next > reached + 1n) continue;
      watcher.next = reached + 1n;
      if (reached < this.now) continue;
      this.lagging.delete(watcher);
      watcher.sink.caughtUp?.();
    }
    if (this.behind().length > 0) this.catchUpLater();
  }

  /**
   * Replays one batch of past events to the lagging watches that have room.
   * @returns the last revision read
   */
  private walk(start: Revision): Revision {
    const { events, reached } = this.historyFrom(start);
    this.deliver(events, reached, (watcher) => this.lagging.has(watcher) && watcher.ready);
    return reached;
  }

  /** Reads one batch of past events, beginning at revision `start`. A batch never splits a revision. */
  private historyFrom(start: Revision): { readonly events: readonly ChangeEvent[]; readonly reached: Revision } {
    const events: ChangeEvent[] = [];
    let revision = start;
    let bytes = 0;
    for (const version of this.keySpace.versionsFrom(this.store, { revision: start, sub: 0 })) {
      const enough = events.length >= CATCH_UP_EVENTS || bytes >= CATCH_UP_BYTES;
      if (enough && version.place.revision > revision) return { events, reached: revision };
      revision = version.place.revision;
      events.push(eventOf(version));
      bytes += version.key.length + version.value.length;
    }
    return { events, reached: this.now };
  }

  private behind(): Watcher[] {
    return [...this.lagging].filter(({ ready }) => ready);
  }
}

/** Groups events by revision. The order of the events stays the same. */
export function byRevision(
  events: readonly WatchedEvent[],
): { readonly revision: Revision; readonly events: readonly WatchedEvent[] }[] {
  const groups: { revision: Revision; events: WatchedEvent[] }[] = [];
  for (const event of events) {
    const { modRevision: revision } = event.entry;
    const last = groups.at(-1);
    if (last?.revision === revision) last.events.push(event);
    else groups.push({ revision, events: [event] });
  }
  return groups;
}

/** Reports whether a watch needs an event in its range. A watch that starts at a later revision must not get earlier events. */
function wants({ request, next }: Watcher, { type, entry }: ChangeEvent): boolean {
  return entry.modRevision >= next && !(type === 'put' ? request.withoutPuts : request.withoutDeletes);
}

function eventOf(version: Version): ChangeEvent {
  const previous: VersionPlace | undefined = version.previous;
  return { type: version.version > 0n ? 'put' : 'delete', entry: entryOf(version), previous };
}
