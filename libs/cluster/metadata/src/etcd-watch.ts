import { type etcdserverpb, type mvccpb, serviceDefinition } from '@synod/messages';
import { type Cancel, type ClientStream, GREETING_METADATA, onAbort, SynodError, type Timers } from '@synod/runtime';
import type { Member } from './etcd-member';
import { byRevision, rangeEndToWire } from './etcd-messages';
import type { EtcdSession } from './etcd-session';
import type { WatchHandler, WatchRange } from './port';
import { PULSE } from './silence-detector';

const WATCH = serviceDefinition('etcdserverpb.Watch').Watch;
/** Pause before the next try, if the connection's queue is full or the cluster has refused the stream. */
const PAUSE_US = 200_000;
/** Time limit for requesting a new access token. */
const LOGIN_MS = 2_500;
/** Time limit for the next confirmation. Pulses and events go on while the other direction of the connection is blocked. */
const CONFIRM_US = 4_000_000;

type Response = etcdserverpb.WatchResponse__Output;

interface Watch {
  readonly range: WatchRange;
  readonly handler: WatchHandler;
  /** First revision that was not delivered. */
  next: bigint;
  /** Whether the client has logged in again since a member last accepted the watch. */
  hasFreshToken: boolean;
  /** Id on the present stream; undefined until the member has confirmed the watch. */
  id: string | undefined;
}

export interface WatchesPorts {
  readonly timers: Timers;
  readonly session: EtcdSession;
  /** Calls `serve` for one member after another, until the signal aborts or an error is final. */
  failover(signal: AbortSignal, serve: (member: Member) => Promise<never>): Promise<never>;
}

/** Watches that share one stream. If the stream breaks, each watch resumes at another member, after its last delivered revision. */
export class EtcdWatches {
  private readonly watches = new Set<Watch>();
  /** Controller that ends the streams; undefined while there is no watch. */
  private running: AbortController | undefined;
  private stream: WatchStream | undefined;

  constructor(private readonly ports: WatchesPorts) {}

  add(range: WatchRange, handler: WatchHandler): Cancel {
    const watch: Watch = { range, handler, next: range.startRevision, hasFreshToken: false, id: undefined };
    this.watches.add(watch);
    this.stream?.create(watch);
    if (this.running === undefined) this.run((this.running = new AbortController()).signal);
    return () => this.remove(watch);
  }

  close(): void {
    for (const watch of this.watches) this.remove(watch);
  }

  private remove(watch: Watch): void {
    if (!this.watches.delete(watch)) return;
    if (this.watches.size > 0) return this.stream?.cancel(watch);
    this.running?.abort();
    this.running = undefined;
  }

  private run(signal: AbortSignal): void {
    const serve = (member: Member): Promise<never> => this.serve(member, signal);
    this.ports.failover(signal, serve).catch((error: unknown) => {
      if (signal.aborted) return;
      if (!(error instanceof SynodError)) throw error;
      if (error.kind === 'unauthenticated' || error.kind === 'permission-denied') {
        for (const watch of [...this.watches]) this.refuse(watch, error);
      }
      if (this.running?.signal !== signal) return;
      const stopListening = onAbort(
        signal,
        this.ports.timers.after(PAUSE_US, () => {
          stopListening();
          this.run(signal);
        }),
      );
    });
  }

  /** Serves all watches from one member. Rejects when the stream has ended. */
  private async serve(member: Member, signal: AbortSignal): Promise<never> {
    const { session } = this.ports;
    const error = await new Promise<SynodError>((resolve) => {
      signal.throwIfAborted();
      const end = (reason: SynodError): void => {
        if (this.stream !== stream) return;
        this.stream = undefined;
        for (const stop of stops) stop();
        resolve(reason);
      };
      const stream = new WatchStream(member, (watch, response) => this.receive(watch, response, member, end), end);
      const stops = [
        () => stream.close(),
        member.observe(end),
        onAbort(signal, () => end(new SynodError('unavailable', 'no watch is left'))),
      ];
      this.stream = stream;
      for (const watch of this.watches) stream.create(watch);
    });
    signal.throwIfAborted();
    for (const { handler } of this.watches) handler.interrupted?.();
    if (session.mayRenewAfter(error)) {
      await session.renew(member.address, LOGIN_MS, signal);
      for (const watch of this.watches) watch.hasFreshToken = true;
    } else if (error.kind === 'unauthenticated' || error.kind === 'permission-denied') throw error;
    throw new SynodError('unavailable', error.message);
  }

  private receive(watch: Watch, response: Response, { address }: Member, end: (error: SynodError) => void): void {
    if (!this.watches.has(watch)) return this.stream?.cancel(watch);
    const { header, created, events, canceled, cancelReason } = response;
    const [revision, compactRevision] = [BigInt(header?.revision ?? 0), BigInt(response.compactRevision)];
    if (canceled && compactRevision > 0n) {
      this.remove(watch);
      return watch.handler.compacted(compactRevision);
    }
    if (canceled) {
      const error = this.errorOf(watch, `${address} refused the watch`, cancelReason);
      const isFinal = error.kind !== 'unavailable' && !this.ports.session.mayRenewAfter(error);
      if (!isFinal || !this.refuse(watch, error)) end(isFinal ? new SynodError('unavailable', error.message) : error);
      return;
    }
    watch.hasFreshToken = false;
    for (const [changed, group] of byRevision(events)) {
      // After a reconnect, a member may send a revision again.
      if (changed < watch.next || !this.watches.has(watch)) continue;
      watch.next = changed + 1n;
      watch.handler.events(group, changed);
    }
    // A progress report has no events. It means that all events up to its revision were delivered. If no start revision was given, the
    // confirmation contains the revision after which the watch begins.
    const informs = created ? watch.next === 0n : events.length === 0;
    if (informs && revision >= watch.next) watch.next = revision + 1n;
    if (created) watch.handler.started?.({ clusterId: header?.clusterId ?? '', revision });
  }

  /** Returns the error for a watch that a member has cancelled. The kind is `unauthenticated` if a new token may help. */
  private errorOf(watch: Watch, what: string, reason: string): SynodError {
    const { session } = this.ports;
    const message = `${what}: ${reason.replace(/^.* desc = /, '')}`;
    const denied = reason.endsWith('etcdserver: permission denied');
    // etcd 3.4 reports an expired token as a denied permission, so a denial is final only after a new login.
    if ((denied && session.renewable && !watch.hasFreshToken) || session.mayRenewOver(reason)) {
      return new SynodError('unauthenticated', message);
    }
    if (denied) return new SynodError('permission-denied', message);
    if (reason.includes('code = Unauthenticated')) return new SynodError('unauthenticated', message);
    return new SynodError(reason.includes('code = InvalidArgument') ? 'invalid-argument' : 'unavailable', message);
  }

  /** Ends a watch with an error. Returns false if the watch has no handler for that, and therefore keeps trying. */
  private refuse(watch: Watch, error: SynodError): boolean {
    if (watch.handler.refused === undefined || !this.watches.has(watch)) return false;
    this.remove(watch);
    watch.handler.refused(error);
    return true;
  }
}

/** One call of `Watch`. It matches the responses to the watches, and joins fragments. */
class WatchStream {
  private readonly stream: ClientStream<etcdserverpb.WatchRequest>;
  /** Watches to create, and ids of watches to cancel. */
  private readonly unsent = new Set<Watch | string>();
  /** Watches in the order of their requests, which is also the order of the confirmations. */
  private readonly unconfirmed = new Set<Watch>();
  private readonly confirmed = new Map<string, Watch>();
  /** Events of a response that continues in the next message. */
  private fragments: mvccpb.Event__Output[] = [];
  private cancelFlush: Cancel | undefined;
  private cancelTimeout: Cancel | undefined;

  constructor(
    private readonly member: Member,
    private readonly deliver: (watch: Watch, response: Response) => void,
    private readonly ended: (error: SynodError) => void,
  ) {
    const { ports, address, metadata } = member;
    const handler = {
      receive: (response: Response) => this.receive(response),
      closed: (error: SynodError | undefined) =>
        ended(error ?? new SynodError('unavailable', `${address} ended the watches`)),
    };
    this.stream = ports.channels.openStream(address, WATCH, handler, {
      idempotent: true,
      metadata: { ...metadata, ...GREETING_METADATA, [PULSE.header]: 'true' },
    });
  }

  create(watch: Watch): void {
    watch.id = undefined;
    this.unsent.add(watch);
    this.flush();
  }

  /** Cancels a watch. A watch that waits for its confirmation must be cancelled again when that has arrived. */
  cancel(watch: Watch): void {
    this.unsent.delete(watch);
    if (watch.id === undefined || !this.confirmed.delete(watch.id)) return;
    this.unsent.add(watch.id);
    this.flush();
  }

  close(): void {
    this.cancelFlush?.();
    this.cancelTimeout?.();
    this.stream.close();
  }

  private flush(): void {
    if (this.cancelFlush !== undefined) return;
    for (const each of this.unsent) {
      if (!this.stream.send(typeof each === 'string' ? { cancelRequest: { watchId: each } } : creationOf(each))) {
        this.cancelFlush = this.member.ports.timers.after(PAUSE_US, () => {
          this.cancelFlush = undefined;
          this.flush();
        });
        return;
      }
      this.unsent.delete(each);
      if (typeof each !== 'string' && this.unconfirmed.add(each).size === 1) this.awaitConfirmation();
    }
  }

  /** Starts the time limit for the next confirmation anew, if a watch waits for one. */
  private awaitConfirmation(): void {
    const { ports, address } = this.member;
    this.cancelTimeout?.();
    if (this.unconfirmed.size === 0) return;
    this.cancelTimeout = ports.timers.after(CONFIRM_US, () =>
      this.ended(new SynodError('unavailable', `${address} has not confirmed a watch`)),
    );
  }

  private receive(response: Response): void {
    const { created, canceled, watchId, fragment } = response;
    if (watchId === PULSE.watchId) return this.member.pulsed();
    this.member.heard();
    for (const event of response.events) this.fragments.push(event);
    // A large revision may delay the confirmation, and another member would send it again from its start.
    if (fragment) return this.awaitConfirmation();
    const events = this.fragments;
    this.fragments = [];
    const [watch] = created ? this.unconfirmed : [this.confirmed.get(watchId)];
    if (watch === undefined) return;
    if (this.unconfirmed.delete(watch)) this.awaitConfirmation();
    if (canceled) this.confirmed.delete(watchId);
    else if (created) this.confirmed.set((watch.id = watchId), watch);
    this.deliver(watch, { ...response, events });
  }
}

function creationOf({ range: { key, rangeEnd }, next }: Watch): etcdserverpb.WatchRequest {
  const startRevision = next.toString();
  return { createRequest: { key, ...rangeEndToWire(rangeEnd), startRevision, progressNotify: true, fragment: true } };
}
