import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import { type Cancel, type Channels, type ClientStream, type Random, SynodError, type Timers } from '@synod/runtime';
import { byRevision, rangeEndToWire } from './etcd-messages';
import type { EtcdSession } from './etcd-session';
import type { WatchHandler } from './port';
import type { SilenceDetector } from './silence-detector';

const REDIAL_MIN_US = 50_000;
const REDIAL_SPREAD_US = 200_000;
/** Time limit for requesting a new access token. */
const RENEW_MS = 2_500;

const WATCH = serviceDefinition('etcdserverpb.Watch');

/** Watches a key range over the etcd API. If the connection breaks, the watch resumes on another member. */
export class EtcdWatch {
  private stream: ClientStream<etcdserverpb.WatchRequest> | undefined;
  private cancelRedial: Cancel = () => undefined;
  private stopObserving: Cancel = () => undefined;
  private ended = false;
  /** Whether the watch has obtained a new access token since its last successful response. */
  private hasFreshToken = false;
  private member: number;
  private nextRevision: bigint;

  constructor(
    private readonly ports: {
      readonly channels: Channels;
      readonly timers: Timers;
      readonly random: Random;
      readonly silence: SilenceDetector;
    },
    private readonly endpoints: readonly string[],
    private readonly session: EtcdSession,
    private readonly range: { readonly key: Buffer; readonly rangeEnd?: Buffer; readonly startRevision: bigint },
    private readonly handler: WatchHandler,
  ) {
    this.member = ports.random.below(endpoints.length);
    this.nextRevision = range.startRevision;
  }

  dial(): void {
    if (this.ended) return;
    const stream = this.ports.channels.openStream(
      this.address,
      WATCH.Watch,
      {
        receive: (response) => {
          if (this.stream === stream && !this.ended) this.receive(response);
        },
        closed: (error) => {
          if (this.stream !== stream) return;
          if (this.session.mayRenewAfter(error)) void this.identify();
          else this.failed(error);
        },
      },
      { idempotent: true, metadata: this.session.metadata },
    );
    this.stream = stream;
    this.stopObserving = this.ports.silence.observe(this.address, () => {
      if (this.stream !== stream) return;
      stream.close();
      this.redial();
    });
    const { key, rangeEnd } = this.range;
    const startRevision = this.nextRevision.toString();
    stream.send({ createRequest: { key, ...rangeEndToWire(rangeEnd), startRevision, progressNotify: true } });
  }

  private get address(): string {
    return this.endpoints[this.member] ?? '';
  }

  cancel(): void {
    this.ended = true;
    this.cancelRedial();
    this.stopObserving();
    this.stream?.close();
  }

  private receive(response: etcdserverpb.WatchResponse__Output): void {
    if (response.canceled) return this.cancelled(response);
    this.hasFreshToken = false;
    for (const [revision, events] of byRevision(response.events)) {
      if (this.ended) return;
      // Skip revisions that were already delivered. After a reconnect, a member may send them again.
      if (revision < this.nextRevision) continue;
      this.nextRevision = revision + 1n;
      this.handler.events(events, revision);
    }
    const told = BigInt(response.header?.revision ?? 0);
    // A progress report has no events. It means that all events up to its revision were delivered. If no start revision was given, the
    // first response contains the revision after which the watch begins.
    const informs = response.created ? this.nextRevision === 0n : response.events.length === 0;
    if (informs && told >= this.nextRevision) this.nextRevision = told + 1n;
  }

  private cancelled({ compactRevision: compacted, cancelReason }: etcdserverpb.WatchResponse__Output): void {
    this.stream?.close();
    const compactRevision = BigInt(compacted);
    if (compactRevision === 0n) return this.rejected(cancelReason);
    this.cancel();
    this.handler.compacted(compactRevision);
  }

  /** Handles a watch that the server has cancelled for a reason other than compaction. */
  private rejected(reason: string): void {
    const denied = reason.endsWith('etcdserver: permission denied');
    // etcd 3.4 reports an expired token as a denied permission, so a denial is final only after a new login.
    const mayBeExpired = denied && this.session.renewable && !this.hasFreshToken;
    if (mayBeExpired || this.session.mayRenewOver(reason)) return void this.identify();
    if (!denied && !reason.includes('code = Unauthenticated')) return this.redial();
    const message = `${this.address} refused the watch: ${reason.replace(/^.* desc = /, '')}`;
    this.failed(new SynodError(denied ? 'permission-denied' : 'unauthenticated', message));
  }

  /**
   * Handles a watch failure. Passes an access error to the handler's `refused` callback, if there is one. Otherwise reconnects to the next
   * member.
   */
  private failed(error: unknown): void {
    if (this.ended) return;
    const isRefusal = error instanceof SynodError && ['unauthenticated', 'permission-denied'].includes(error.kind);
    if (!isRefusal || this.handler.refused === undefined) return this.redial();
    this.cancel();
    this.handler.refused(error);
  }

  /** Requests a new access token, then opens the watch again. */
  private async identify(): Promise<void> {
    this.stream = undefined;
    try {
      await this.session.renew(this.address, RENEW_MS);
    } catch (error) {
      return this.failed(error);
    }
    this.hasFreshToken = true;
    this.redial();
  }

  private redial(): void {
    this.stream = undefined;
    this.stopObserving();
    this.member = this.ports.silence.next(this.endpoints, this.member);
    const pauseUs = REDIAL_MIN_US + this.ports.random.below(REDIAL_SPREAD_US);
    this.cancelRedial = this.ports.timers.after(pauseUs, () => this.dial());
  }
}
