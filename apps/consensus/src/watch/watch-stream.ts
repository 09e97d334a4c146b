import { invariant } from '@synod/invariant';
import type { Cancel, Random, Timers } from '@synod/runtime';
import { DEFAULT_REQUEST_LIMITS } from '../state/request-check';
import type { Revision } from '../state/requests';
import { spanOf, type Span } from '../state/span';
import type { Watch, WatchedEvent, WatchHub } from './watch-hub';

/** Request that a client sends on its watch stream. */
export type WatchStreamRequest =
  | {
      readonly kind: 'create';
      readonly key: Buffer;
      readonly rangeEnd: Buffer;
      /** Id of the watch; 0n to let the server choose one. */
      readonly watchId: bigint;
      readonly startRevision: Revision;
      readonly withoutPuts: boolean;
      readonly withoutDeletes: boolean;
      readonly previous: boolean;
      /** Whether to send progress notifications at intervals while there are no events. */
      readonly progressNotify: boolean;
      /** Whether to split a response that is larger than the size limit into several responses. */
      readonly fragment: boolean;
    }
  | { readonly kind: 'cancel'; readonly watchId: bigint }
  /** Asks for a progress notification. The notification is sent after all earlier events are delivered. */
  | { readonly kind: 'progress' };

export interface WatchStreamResponse {
  readonly watchId: bigint;
  readonly revision: Revision;
  readonly created?: true;
  readonly canceled?: true;
  readonly cancelReason?: string;
  readonly compactRevision?: Revision;
  /** True if this response is a fragment, and its events continue in the next response. */
  readonly fragment?: true;
  readonly events?: readonly WatchedEvent[];
}

/** Writer for the responses to one client. If `send` returns false, wait for `drained` and send the response again. */
export interface WatchStreamWriter {
  send(response: WatchStreamResponse): boolean;
  drained(): Promise<void>;
}

/** Value of `watchId` in a response that does not belong to a particular watch. */
const NO_WATCH = -1n;
/** Number of bytes by which a watch response fragment may exceed the maximum request size, as in etcd. */
const FRAGMENT_ROOM_BYTES = 512 * 1024;
/** Default interval between progress notifications, as in etcd. */
const PROGRESS_US = 600_000_000;

interface Open {
  readonly watch: Watch;
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  readonly progressNotify: boolean;
  /** Whether the watch has received events since the last progress notification. */
  informed: boolean;
}

/**
 * Handles the watch stream of one client. A stream can contain many watches.
 *
 * The client receives the confirmation of a watch before the first event. A progress notification with revision R arrives after all events
 * up to R.
 */
export class WatchStream {
  private readonly watches = new Map<bigint, Open>();
  private readonly outbox: WatchStreamResponse[] = [];
  private nextId = 0n;
  private progressAsked = false;
  private draining: Promise<void> | undefined;
  private closed = false;
  private cancelProgress: Cancel | undefined;

  constructor(
    private readonly hub: Pick<WatchHub, 'watch' | 'revision'>,
    private readonly writer: WatchStreamWriter,
    private readonly ports: { readonly timers: Timers; readonly random: Random },
    private readonly requestBytesMax = DEFAULT_REQUEST_LIMITS.requestBytesMax,
    private readonly progressUs = PROGRESS_US,
  ) {}

  /** Handles a request. Resolves when all responses are sent. */
  async receive(request: WatchStreamRequest): Promise<void> {
    switch (request.kind) {
      case 'create':
        this.create(request);
        break;
      case 'cancel':
        this.cancel(request.watchId);
        break;
      case 'progress':
        this.progressAsked = true;
        this.answerProgress();
    }
    await this.draining;
  }

  /** Number of open watches. */
  get size(): number {
    return this.watches.size;
  }

  /** Rejects a request to create a watch. Resolves when all responses are sent. */
  async refuse(cancelReason: string): Promise<void> {
    this.sendRefusal(cancelReason);
    await this.draining;
  }

  /** Cancels every watch for which `reasonFor` returns a reason. */
  cancelWhere(reasonFor: (key: Buffer, rangeEnd: Buffer) => string | undefined): void {
    for (const [watchId, { key, rangeEnd }] of [...this.watches]) {
      const reason = reasonFor(key, rangeEnd);
      if (reason !== undefined) this.cancel(watchId, reason);
    }
  }

  /**
   * Cancels all watches, and closes the stream.
   * @param reason text that explains the cancellation to the client
   */
  cancelAll(reason: string): void {
    for (const watchId of [...this.watches.keys()]) this.cancel(watchId, reason);
    this.close();
  }

  close(): void {
    this.closed = true;
    this.cancelProgress?.();
    for (const { watch } of this.watches.values()) watch.cancel();
    this.watches.clear();
  }

  private create(request: WatchStreamRequest & { readonly kind: 'create' }): void {
    const watchId = request.watchId === 0n ? this.freeId() : request.watchId;
    const key = watchedKey(request);
    const { rangeEnd } = request;
    const span = watchedSpan(key, rangeEnd);
    const rejection = this.watches.has(watchId)
      ? 'mvcc: duplicate watch ID provided on the WatchStream'
      : span === undefined
        ? 'mvcc: watcher range is empty'
        : undefined;
    if (rejection !== undefined || span === undefined) return this.sendRefusal(rejection ?? '');
    const watch = this.hub.watch(
      { ...request, span },
      {
        deliver: (events, at) => this.deliver(watchId, events, at, request.fragment),
        compacted: (compactRevision) => this.compacted(watchId, compactRevision),
        caughtUp: () => this.answerProgress(),
      },
    );
    this.send({ watchId, revision: watch.revision, created: true });
    this.watches.set(watchId, { watch, key, rangeEnd, progressNotify: request.progressNotify, informed: false });
    if (request.progressNotify) this.notifyProgressLater();
  }

  private sendRefusal(cancelReason: string): void {
    this.send({ watchId: NO_WATCH, revision: this.hub.revision, created: true, canceled: true, cancelReason });
  }

  private deliver(watchId: bigint, events: readonly WatchedEvent[], revision: Revision, split: boolean): boolean {
    const open = this.watches.get(watchId);
    if (open !== undefined) open.informed = true;
    const parts = split ? fragments(events, this.requestBytesMax + FRAGMENT_ROOM_BYTES) : [events];
    parts.forEach((part, index) => {
      const response = { watchId, revision, events: part };
      this.send(index < parts.length - 1 ? { ...response, fragment: true } : response);
    });
    return this.outbox.length === 0;
  }

  private compacted(watchId: bigint, compactRevision: Revision): void {
    this.watches.delete(watchId);
    this.send({ watchId, revision: this.hub.revision, canceled: true, compactRevision });
  }

  private cancel(watchId: bigint, cancelReason = ''): void {
    const open = this.watches.get(watchId);
    if (open === undefined) return;
    open.watch.cancel();
    this.watches.delete(watchId);
    this.send({ watchId, revision: this.hub.revision, canceled: true, cancelReason });
  }

  private answerProgress(): void {
    if (!this.progressAsked || this.closed || !this.caughtUp()) return;
    this.progressAsked = false;
    this.sendProgress(NO_WATCH, [...this.watches.values()]);
  }

  /**
   * Sends a single progress notification on behalf of all watches in `informed`.
   *
   * Invariant `progress-after-events`: a notification is sent only after all events up to its revision.
   */
  private sendProgress(watchId: bigint, informed: readonly Open[]): void {
    // The watches may observe different key spaces. Then only the lower revision holds for all of them.
    const revisions = informed.map(({ watch }) => watch.revision);
    const revision = revisions.reduce(
      (least, each) => (each < least ? each : least),
      revisions[0] ?? this.hub.revision,
    );
    for (const { watch } of informed) {
      invariant(watch.through >= revision, 'progress-after-events', () => `${revision}, watch at ${watch.through}`);
    }
    this.send({ watchId, revision });
  }

  private caughtUp(): boolean {
    return this.outbox.length === 0 && [...this.watches.values()].every(({ watch }) => watch.caughtUp);
  }

  private notifyProgressLater(): void {
    // Up to a tenth more, so that streams that began together are not notified together.
    const delayUs = this.progressUs + this.ports.random.below(Math.ceil(this.progressUs / 10));
    this.cancelProgress ??= this.ports.timers.after(delayUs, () => {
      this.cancelProgress = undefined;
      const caughtUp = this.caughtUp();
      for (const [watchId, open] of this.watches) {
        if (!open.progressNotify) continue;
        if (!open.informed && caughtUp) this.sendProgress(watchId, [open]);
        open.informed = false;
      }
      this.notifyProgressLater();
    });
  }

  private freeId(): bigint {
    while (this.watches.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }

  private send(response: WatchStreamResponse): void {
    if (this.closed) return;
    if (this.outbox.length === 0 && this.writer.send(response)) return;
    this.outbox.push(response);
    this.draining ??= this.drain();
  }

  private async drain(): Promise<void> {
    while (this.outbox.length > 0 && !this.closed) {
      await this.writer.drained();
      while (this.outbox[0] !== undefined && !this.closed && this.writer.send(this.outbox[0])) this.outbox.shift();
    }
    this.draining = undefined;
    for (const { watch } of this.watches.values()) watch.resume();
    this.answerProgress();
  }
}

/** Returns the first key that a watch covers. */
export function watchedKey({ key }: WatchStreamRequest & { readonly kind: 'create' }): Buffer {
  return key.length === 0 ? Buffer.from([0]) : key;
}

/** Returns the range of keys that a watch covers; undefined if the range is empty. */
function watchedSpan(key: Buffer, rangeEnd: Buffer): Span | undefined {
  const span = spanOf(key, rangeEnd);
  return span.end !== undefined && Buffer.compare(span.start, span.end) >= 0 ? undefined : span;
}

/** Splits events into fragments within the size limit. An oversized event gets its own fragment. */
function fragments(events: readonly WatchedEvent[], bytesMax: number): WatchedEvent[][] {
  const parts: WatchedEvent[][] = [[]];
  let size = 0;
  for (const event of events) {
    const bytes = sizeOf(event);
    if (size > 0 && size + bytes > bytesMax) {
      parts.push([]);
      size = 0;
    }
    parts.at(-1)?.push(event);
    size += bytes;
  }
  return parts;
}

function sizeOf({ entry, previous }: WatchedEvent): number {
  return entry.key.length + entry.value.length + (previous?.value.length ?? 0) + 64;
}
