import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import { type Cancel, type ClientStream, onAbort, SynodError } from '@synod/runtime';
import type { Member } from './etcd-member';

const KEEP_ALIVE = serviceDefinition('etcdserverpb.Lease').LeaseKeepAlive;

type Settle = (outcome: number | SynodError) => void;

/** Stream that carries lease renewals to one member. It closes when no renewal is left, so it is never stale. */
export class RenewalStream {
  private readonly stream: ClientStream<etcdserverpb.LeaseKeepAliveRequest>;
  private readonly stopObserving: Cancel;
  /** Renewals in the order of their requests, which is also the order of the answers. */
  private readonly unanswered = new Set<Settle>();
  /** Number of renewals whose callers still wait. */
  private awaited = 0;
  private isOpen = true;

  constructor(
    private readonly member: Member,
    private readonly closed: () => void,
  ) {
    const { ports, address, metadata } = member;
    const handler = {
      receive: ({ TTL }: etcdserverpb.LeaseKeepAliveResponse__Output) => this.answerFirst(Number(TTL)),
      closed: (error: SynodError | undefined) => {
        // A member ends the stream at the first renewal that fails. The error says nothing about the later ones.
        if (error !== undefined) this.answerFirst(error);
        this.close();
      },
    };
    this.stream = ports.channels.openStream(address, KEEP_ALIVE, handler, { idempotent: true, metadata });
    this.stopObserving = member.observe((error) => this.close(error));
  }

  /** Renews a lease once. Returns its time to live in seconds; 0 if it has expired. */
  renew(lease: bigint, timeoutUs: number, signal: AbortSignal | undefined): Promise<number> {
    const { ports, address } = this.member;
    return new Promise((resolve, reject) => {
      let isAwaited = true;
      const settle: Settle = (outcome) => {
        if (!isAwaited) return;
        isAwaited = false;
        cancelTimeout();
        stopListening();
        if (typeof outcome === 'number') resolve(outcome);
        else reject(outcome);
        if (--this.awaited === 0) this.close();
      };
      const giveUp = (): void => settle(new SynodError('unavailable', `${address} did not renew a lease in time`));
      const cancelTimeout = ports.timers.after(timeoutUs, giveUp);
      const stopListening = onAbort(signal, giveUp);
      this.awaited++;
      if (this.stream.send({ ID: lease.toString() })) this.unanswered.add(settle);
      else settle(new SynodError('overloaded', `the queue of renewals to ${address} is full`));
    });
  }

  close(cause = new SynodError('unavailable', `${this.member.address} ended the renewal of a lease`)): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.stream.close();
    this.stopObserving();
    for (const settle of this.unanswered) settle(cause);
    this.closed();
  }

  private answerFirst(outcome: number | SynodError): void {
    const [settle] = this.unanswered;
    if (settle !== undefined && this.unanswered.delete(settle)) settle(outcome);
  }
}
