import { invariant } from '@synod/invariant';
import type { Cancel, StoreReader, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { entryOf, type KeySpace, type Version } from '../state/key-space';
import type { KeyValue, Revision } from '../state/requests';
import type { ChangeEvent, VersionPlace } from '../state/results';
import { spanIncludes, type Span } from '../state/span';
import type { Applied } from '../state/state-machine';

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
   * Receives the next events, up to and including those of `revision`. Receives one revision at a time, or several if the watch is behind.
   * The events of one revision always arrive together.
   * @returns false if the receiver has no room for more events; the hub then waits for a call of `resume`
   */
  deliver(events: readonly WatchedEvent[], revision: Revision): boolean;
  /** Cancels the watch, because the events it needs next have been compacted. */
  compacted(revision: Revision): void;
  /** Called when a watch that was behind has received all missed events. */
  caughtUp?(): void;
}

export interface Watch {
  /** Whether the watch has caught up with the latest processed revision. */
  readonly caughtUp: boolean;
  /** The watch has received all its events up to this revision. */
  readonly through: Revision;
  /** Latest revision of the watched key space. */
  readonly revision: Revision;
  /** Resumes event delivery. The receiver calls this method when it can accept more events. */
  resume(): void;
  cancel(): void;
}

/** Number of past events that a lagging watch reads in one step. etcd uses the same number as its limit of revisions per response. */
const CATCH_UP_EVENTS = 1_000;
/** Limit on the key and value bytes in one catch-up batch for a lagging watch. The client must hold a whole batch in memory. */
const CATCH_UP_BYTES = 256 * 1024;

interface Watcher {
  readonly request: WatchRequest;
  readonly sink: WatchSink;
  /**
   * First revision that this watch still has to process.
   * Invariant `watch-loses-nothing`: the watch receives every event that matches its request.
   */
  next: Revision;
  /** Whether the watch receives events as soon as they are applied. If false, the watch is behind and reads the history in the store. */
  live: boolean;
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

  /** Number of watches that have not received all events yet. */
  get behindCount(): number {
    return [...this.watchers].filter(({ live }) => !live).length;
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    const next = request.startRevision > 0n ? request.startRevision : this.now + 1n;
    const watcher: Watcher = { request, sink, next, live: next > this.now, ready: true, cancelled: false };
    this.watchers.add(watcher);
    if (!watcher.live) this.catchUpLater();
    const revision = (): Revision => this.now;
    return {
      get caughtUp() {
        return watcher.live && !watcher.cancelled;
      },
      get through() {
        return watcher.next - 1n;
      },
      get revision() {
        return revision();
      },
      resume: () => {
        watcher.ready = true;
        if (!watcher.live) this.catchUpLater();
      },
      cancel: () => this.end(watcher),
    };
  }

  /** Delivers the changes of a store transaction to all watches that are not behind. */
  applied({ changes }: Pick<Applied, 'changes'>): void {
    for (const { revision, events } of changes) {
      invariant(revision === this.now + 1n, 'watch-loses-nothing', () => `${revision} after ${this.now}`);
      this.now = revision;
      const next = revision + 1n;
      for (const watcher of this.watchers) {
        // A watch that starts at a future revision is not behind, but must not get earlier events.
        if (!watcher.live || revision < watcher.next) continue;
        // Most changes match few watches. So test for a match before building the events.
        if (wantsAny(watcher.request, events)) this.deliver(watcher, events, revision);
        else watcher.next = next;
      }
    }
  }

  /** Ends watches as if the history before `revision` were compacted. */
  endAsCompacted(ends: (request: WatchRequest) => boolean, revision: Revision): void {
    for (const watcher of [...this.watchers].filter(({ request }) => ends(request))) {
      this.end(watcher);
      watcher.sink.compacted(revision);
    }
  }

  /** Continues after a snapshot has replaced the state. Each watch reads its missed events from the new state. */
  reloaded(): void {
    this.now = this.keySpace.meta(this.store).revision;
    for (const watcher of this.watchers) if (watcher.next <= this.now) watcher.live = false;
    if (this.behind().length > 0) this.catchUpLater();
  }

  stop(): void {
    this.cancelCatchUp?.();
    for (const watcher of this.watchers) this.end(watcher);
  }

  private end(watcher: Watcher): void {
    watcher.cancelled = true;
    this.watchers.delete(watcher);
  }

  private deliver(watcher: Watcher, events: readonly ChangeEvent[], revision: Revision): void {
    const wanted = events.filter((event) => wants(watcher.request, event));
    invariant(revision >= watcher.next, 'watch-loses-nothing', () => `${revision} again, before ${watcher.next}`);
    watcher.next = revision + 1n;
    if (wanted.length === 0) return;
    watcher.ready = watcher.sink.deliver(
      wanted.map((event) => this.watched(event, watcher.request.previous)),
      revision,
    );
    if (!watcher.ready) watcher.live = false;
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

  /** Reads a part of the history, and delivers it to the watches that are behind. */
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
    const reached = start <= this.now ? this.walk(behind, start) : this.now;
    for (const watcher of behind) {
      if (!watcher.ready || watcher.cancelled || watcher.next > reached + 1n) continue;
      watcher.next = reached + 1n;
      if (reached < this.now) continue;
      watcher.live = true;
      watcher.sink.caughtUp?.();
    }
    if (this.behind().length > 0) this.catchUpLater();
  }

  /** Reads a part of the history and delivers it to several watches. @returns the last revision that was read */
  private walk(watchers: readonly Watcher[], start: Revision): Revision {
    const { events, reached } = this.historyFrom(start);
    for (const watcher of watchers) {
      const { next, ready, cancelled } = watcher;
      if (!ready || cancelled || next > reached) continue;
      const missed = next === start ? events : events.filter(({ entry }) => entry.modRevision >= next);
      this.deliver(watcher, missed, reached);
    }
    return reached;
  }

  /** Reads the events of the next revisions. Reads each revision completely. */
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
    return [...this.watchers].filter((watcher) => !watcher.live && watcher.ready);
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

function wants({ span, withoutPuts, withoutDeletes }: WatchRequest, { type, entry }: ChangeEvent): boolean {
  return !(type === 'put' ? withoutPuts : withoutDeletes) && spanIncludes(span, entry.key);
}

function wantsAny(request: WatchRequest, events: readonly ChangeEvent[]): boolean {
  for (const event of events) if (wants(request, event)) return true;
  return false;
}

function eventOf(version: Version): ChangeEvent {
  const previous: VersionPlace | undefined = version.previous;
  return { type: version.version > 0n ? 'put' : 'delete', entry: entryOf(version), previous };
}
