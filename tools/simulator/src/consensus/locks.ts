import { SynodError } from '@synod/runtime';
import { verdictOf, type World } from '@synod/simulation';
import { EtcdError } from '../../../../apps/consensus/src/state/errors';
import { PlaceLost, LockQueue, type Place } from '../../../../apps/consensus/src/services/locks/lock-queue';
import type { Tally, Workload } from '../workload/workload';
import { FencedResource, type Claim } from './fenced-resource';
import { certainUntil } from './leases';
import type { MemberClient } from './member-client';

const QUEUE = Buffer.from('lock/');
const EMPTY = Buffer.alloc(0);

/** One attempt of a client to get the lock. */
interface Bid {
  readonly name: string;
  readonly giveUp: AbortController;
  /** Client's position in the lock queue, and its fencing token. Undefined until the client acquires the lock. */
  granted: { readonly place: Place; readonly token: bigint } | undefined;
  /** Whether the attempt has ended. */
  over: boolean;
}

interface Session {
  readonly lease: bigint;
  readonly ttlUs: number;
  /** Start time of the last successful lease renewal. */
  renewedAt: number;
  bid: Bid | undefined;
}

/** Workload in which clients compete for a lock and use its fencing token to access a shared resource. Some clients give up or disappear. */
export class Locks implements Workload<MemberClient> {
  readonly name = 'locks';
  readonly clients = 3;
  private readonly resource = new FencedResource();
  private readonly sessions = new Map<number, Session>();
  private bids = 0;

  constructor(
    private readonly context: { readonly world: World; readonly tally: Tally },
    private readonly ttlSeconds: number,
  ) {}

  async step(host: MemberClient, client: number): Promise<void> {
    const session = this.sessions.get(client);
    try {
      if (session === undefined) await this.begin(host, client);
      else await this.live(host, client, session);
      this.context.tally.acknowledged++;
    } catch (error) {
      rethrowUnexpected(error);
      this.context.tally.failed++;
    }
  }

  check() {
    return [{ name: 'lock-is-exclusive', verdict: verdictOf(this.resource.anomalies) }];
  }

  private async begin(host: MemberClient, client: number): Promise<void> {
    const renewedAt = this.context.world.now;
    const lease = await host.call('outcome-unknown', (node) => node.coordination.grantLease(this.ttlSeconds));
    this.sessions.set(client, { lease, ttlUs: this.ttlSeconds * 1e6, renewedAt, bid: undefined });
  }

  private async live(host: MemberClient, client: number, session: Session): Promise<void> {
    const { bid } = session;
    const chance = host.random.below(12);
    // The client disappears without releasing the lock, so the next client has to wait until the lease expires.
    if (chance === 0) return this.leave(client);
    if (bid === undefined || bid.over) return this.bid(host, client, session);
    if (bid.granted === undefined) {
      if (chance === 1) return bid.giveUp.abort(new SynodError('unavailable', 'the client has lost patience'));
      return this.renew(host, client, session);
    }
    if (chance < 5) return this.use(host, client, session, bid);
    if (chance < 8) return this.release(host, client, session, bid.granted.place);
    return this.renew(host, client, session);
  }

  private leave(client: number): void {
    this.sessions.get(client)?.bid?.giveUp.abort(new SynodError('unavailable', 'the client has gone'));
    this.sessions.delete(client);
  }

  private async renew(host: MemberClient, client: number, session: Session): Promise<void> {
    const askedAt = this.context.world.now;
    const seconds = await host.call('unavailable', (node) => node.coordination.keepLeaseAlive(session.lease));
    if (seconds > 0) session.renewedAt = askedAt;
    else this.leave(client);
  }

  /** Starts an attempt to get the lock, and does not wait for the result. */
  private bid(host: MemberClient, client: number, session: Session): void {
    const bid: Bid = {
      name: `bid ${++this.bids}`,
      giveUp: new AbortController(),
      granted: undefined,
      over: false,
    };
    session.bid = bid;
    this.waitForTurn(host, session, bid).catch((error: unknown) => {
      bid.over = true;
      // A delayed request may still remove this client's place in the lock queue. The next attempt with the same lease would use the same
      // place, so start with a new lease.
      if (this.sessions.get(client) === session) this.sessions.delete(client);
      try {
        rethrowUnexpected(error);
      } catch (fault) {
        this.context.world.fail(fault);
      }
    });
  }

  private async waitForTurn(host: MemberClient, session: Session, bid: Bid): Promise<void> {
    const { signal } = bid.giveUp;
    const granted = await host.call('outcome-unknown', async ({ host: member }) => {
      const queue = new LockQueue(member, QUEUE, 'client');
      const place = await queue.enlist(session.lease, EMPTY);
      try {
        return { place, token: await queue.waitForTurn(place, signal) };
      } catch (error) {
        await queue.leave(place);
        throw error;
      }
    });
    if (signal.aborted) throw signal.reason;
    bid.granted = granted;
    this.resource.use(this.claim(session, bid, granted.token));
    this.context.world.probes.sometimes('lock-granted');
  }

  /** Accesses the resource that the lock protects. Then sends a write to the store that succeeds only if the client still holds the lock. */
  private async use(host: MemberClient, client: number, session: Session, bid: Bid): Promise<void> {
    const { granted } = bid;
    if (granted === undefined) return;
    this.resource.use(this.claim(session, bid, granted.token));
    const { key, createRevision } = granted.place;
    const { succeeded } = await host.coordination.transaction({
      compare: [{ key, target: 'create-revision', equals: createRevision }],
      success: [{ kind: 'put', key: Buffer.from('locked'), value: Buffer.from(bid.name) }],
      failure: [],
    });
    if (succeeded) return;
    this.resource.deposed(this.claim(session, bid, granted.token));
    this.leave(client);
  }

  private async release(host: MemberClient, client: number, session: Session, place: Place): Promise<void> {
    // From now on another client may hold the lock.
    session.bid = undefined;
    try {
      await host.call('outcome-unknown', ({ host: member }) => new LockQueue(member, QUEUE, 'client').leave(place));
    } catch (error) {
      // The release may take effect later, and would then remove the place of the next attempt on this lease. So
      // abandon the lease.
      this.leave(client);
      throw error;
    }
  }

  private claim(session: Session, { name }: Bid, token: bigint): Claim {
    return { owner: name, token, certain: this.context.world.now < certainUntil(session) };
  }
}

/** Ignores errors that clients must expect while faults are injected, and rethrows all others. */
function rethrowUnexpected(error: unknown): void {
  if (error instanceof SynodError || error instanceof EtcdError || error instanceof PlaceLost) return;
  throw error;
}
