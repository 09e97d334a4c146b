import { invariant } from '@synod/invariant';
import type { Scheduler, StoreReader } from '@synod/runtime';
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

/**
 * Number of responses that one apply may send at once: a base, and some more for each event. The other watches fall behind, and receive
 * their events in batches, as long work.
 */
const LIVE_RESPONSES = { base: 256, perEvent: 4 };
/** Work of one slice of a catch-up, in responses. A response counts once more for every `RESPONSE_BYTES`. */
const SLICE_RESPONSES = 128;
const RESPONSE_BYTES = 32 << 10;

/** Watches with the same range and options. They share their batches of events, and so the encoding of each batch. */
interface Selection {
  readonly name: string;
  readonly request: Omit<WatchRequest, 'startRevision'>;
  /** Watches that receive each event when it is applied. */
  readonly live: Set<Watcher>;
  /** Number of all watches, live or lagging. */
  size: number;
}

/** Past events up to `reached`, for each selection with a lagging watch. */
interface History {
  readonly reached: Revision;
  readonly bytes: number;
  readonly batches: Map<Selection, readonly WatchedEvent[]>;
}

interface Watcher {
  readonly selection: Selection;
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
  private readonly selections = new Map<string, Selection>();
  private readonly index = new SpanIndex<Selection>();
  private isCatchingUp = false;
  private now: Revision;

  constructor(
    private readonly keySpace: KeySpace,
    private readonly store: StoreReader,
    private readonly scheduler: Pick<Scheduler, 'pause'>,
    /** Called if the history cannot be read. The watches then stall, so the member must stop. */
    private readonly failed?: (error: unknown) => void,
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
    const selection = this.selectionOf(request);
    const watcher: Watcher = { selection, request, sink, next, ready: true, cancelled: false };
    const { lagging } = this;
    this.watchers.add(watcher);
    selection.size++;
    selection.live.add(watcher);
    if (next <= this.now) this.fallBehind(watcher);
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
    let responses = LIVE_RESPONSES.base;
    for (const { revision, events } of changes) {
      const isRaised = events.length === 0;
      invariant(isRaised || revision === this.now + 1n, 'watch-loses-nothing', () => `${revision} after ${this.now}`);
      this.now = revision;
      // A watch may have resumed at a revision of the saved cluster, whose events never come.
      if (isRaised) this.endAsCompacted(() => true, revision);
      if (this.watchers.size === 0) continue;
      responses += LIVE_RESPONSES.perEvent * events.length;
      for (const [{ live }, batch] of this.select(events, (selection) => selection.live.size > 0)) {
        for (const watcher of live) {
          if (watcher.next > revision) continue;
          watcher.next = revision;
          if (responses > 0) {
            responses--;
            this.deliver(watcher, batch, revision);
          }
          if (!watcher.ready || watcher.next === revision) this.fallBehind(watcher);
        }
      }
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
    for (const watcher of this.watchers) if (watcher.next <= this.now) this.fallBehind(watcher);
  }

  stop(): void {
    for (const watcher of this.watchers) this.end(watcher);
  }

  private selectionOf(request: WatchRequest): Selection {
    const { span, withoutPuts, withoutDeletes, previous } = request;
    const name = [span.start.toString('hex'), span.end?.toString('hex'), withoutPuts, withoutDeletes, previous].join();
    let selection = this.selections.get(name);
    if (selection === undefined) {
      selection = { name, request, live: new Set(), size: 0 };
      this.selections.set(name, selection);
      this.index.add(span, selection);
    }
    return selection;
  }

  private end(watcher: Watcher): void {
    if (!this.watchers.delete(watcher)) return;
    const { selection } = watcher;
    watcher.cancelled = true;
    this.lagging.delete(watcher);
    selection.live.delete(watcher);
    if (--selection.size > 0) return;
    this.selections.delete(selection.name);
    this.index.delete(selection.request.span, selection);
  }

  private fallBehind(watcher: Watcher): void {
    if (watcher.cancelled) return;
    watcher.selection.live.delete(watcher);
    this.lagging.add(watcher);
    if (watcher.ready) this.catchUpLater();
  }

  /** Returns the first revision that a watch still has to process. */
  private nextOf(watcher: Watcher): Revision {
    return this.lagging.has(watcher) || watcher.next > this.now ? watcher.next : this.now + 1n;
  }

  /** Returns the events that each selection wants. The cost does not depend on the number of other watches. */
  private select(
    events: readonly ChangeEvent[],
    takesPart: (selection: Selection) => boolean,
  ): Map<Selection, WatchedEvent[]> {
    const batches = new Map<Selection, WatchedEvent[]>();
    for (const event of events) {
      this.index.forEachAt(event.entry.key, (selection) => {
        const { withoutPuts, withoutDeletes, previous } = selection.request;
        if (!takesPart(selection) || (event.type === 'put' ? withoutPuts : withoutDeletes)) return;
        const batch = batches.get(selection) ?? [];
        batch.push(this.watched(event, previous));
        batches.set(selection, batch);
      });
    }
    return batches;
  }

  /** Delivers all events of a watch up to `revision`. */
  private deliver(watcher: Watcher, batch: readonly WatchedEvent[], revision: Revision): void {
    watcher.next = revision + 1n;
    if (batch.length > 0) watcher.ready = watcher.sink.deliver(batch, revision);
  }

  private watched({ type, entry, previous }: ChangeEvent, withPrevious: boolean): WatchedEvent {
    const replaced = withPrevious && previous !== undefined ? this.keySpace.version(this.store, previous) : undefined;
    // If the previous version was a deletion, there is no previous value.
    return { type, entry, previous: replaced !== undefined && replaced.version > 0n ? entryOf(replaced) : undefined };
  }

  private catchUpLater(): void {
    if (this.isCatchingUp) return;
    this.isCatchingUp = true;
    void this.catchUp().catch(this.failed);
  }

  private async catchUp(): Promise<void> {
    do {
      await this.scheduler.pause();
      await this.replay(this.behind().sort((a, b) => Number(a.next - b.next)));
    } while (this.behind().length > 0);
    this.isCatchingUp = false;
  }

  /**
   * Gives each lagging watch one batch of past events, so that a watch that is far behind delays no other.
   * @param watchers in the order of their next revisions
   */
  private async replay(watchers: readonly Watcher[]): Promise<void> {
    let history: History | undefined;
    let responses = 0;
    for (const watcher of watchers) {
      if (
        responses >= SLICE_RESPONSES ||
        (history !== undefined && watcher.next > history.reached && watcher.next <= this.now)
      ) {
        responses = 0;
        await this.scheduler.pause();
      }
      if (watcher.cancelled) continue;
      if (watcher.next <= this.now) {
        if (history === undefined || watcher.next > history.reached) {
          if (this.endIfCompacted(watcher)) continue;
          history = this.historyFrom(watcher.next);
        }
        const { selection } = watcher;
        const batch = from(watcher.next, history.batches.get(selection) ?? []);
        // The next watch of the selection needs the same batch, or the end of it.
        history.batches.set(selection, batch);
        if (batch.length > 0) responses += 1 + history.bytes / RESPONSE_BYTES;
        this.deliver(watcher, batch, history.reached);
      }
      if (!watcher.ready || watcher.next <= this.now || !this.lagging.delete(watcher)) continue;
      watcher.selection.live.add(watcher);
      watcher.sink.caughtUp?.();
    }
  }

  private endIfCompacted(watcher: Watcher): boolean {
    const { compacted } = this.keySpace.meta(this.store);
    // The events of the compacted revision itself still exist, so a watch can start there.
    if (watcher.next >= compacted) return false;
    this.end(watcher);
    watcher.sink.compacted(compacted);
    return true;
  }

  /** Reads one batch of past events, beginning at revision `start`. A batch never splits a revision. */
  private historyFrom(start: Revision): History {
    const events: ChangeEvent[] = [];
    let [revision, reached] = [start, this.now];
    let bytes = 0;
    for (const version of this.keySpace.versionsFrom(this.store, { revision: start, sub: 0 })) {
      const enough = events.length >= CATCH_UP_EVENTS || bytes >= CATCH_UP_BYTES;
      if (enough && version.place.revision > revision) {
        reached = revision;
        break;
      }
      revision = version.place.revision;
      events.push(eventOf(version));
      bytes += version.key.length + version.value.length;
    }
    return { reached, bytes, batches: this.select(events, ({ live, size }) => live.size < size) };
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

/** Returns the events from a revision on. Returns the batch itself if it has no earlier event. */
function from(revision: Revision, batch: readonly WatchedEvent[]): readonly WatchedEvent[] {
  const first = batch.findIndex(({ entry }) => entry.modRevision >= revision);
  return first === 0 ? batch : batch.slice(first < 0 ? batch.length : first);
}

function eventOf(version: Version): ChangeEvent {
  const previous: VersionPlace | undefined = version.previous;
  return { type: version.version > 0n ? 'put' : 'delete', entry: entryOf(version), previous };
}
