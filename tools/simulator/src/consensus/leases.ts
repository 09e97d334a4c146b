import { SynodError } from '@synod/runtime';
import { type Anomaly, verdictOf, type World } from '@synod/simulation';
import { prefixRangeEnd } from '../../../../apps/consensus/src/state/span';
import type { Tally, Workload } from '../workload/workload';
import type { MemberClient } from './member-client';

const PREFIX = Buffer.from('lease/');
/** Maximum drift of the leader's clock, in milliseconds gained per second. A fast clock makes leases expire slightly early. */
const FAST_PERMILLE = 1;

/** Client's record of its lease: the TTL and the time of the last renewal. */
interface Promised {
  readonly ttlUs: number;
  /** Send time of the last lease renewal that the cluster acknowledged. */
  readonly renewedAt: number;
}

/** Key that is deleted when its lease ends. */
interface Session extends Promised {
  readonly key: Buffer;
  readonly lease: bigint;
  renewedAt: number;
}

/** Returns the earliest virtual time at which a lease may expire. Allows for a fast clock on the leader. */
export function certainUntil({ ttlUs, renewedAt }: Promised): number {
  return renewedAt + ttlUs - (ttlUs * FAST_PERMILLE) / 1000;
}

/** Keeps leases alive for a while and then abandons them. The keys of a lease must exist until the lease expires, and must disappear afterwards. */
export class Leases implements Workload<MemberClient> {
  readonly name = 'leases';
  readonly clients = 2;
  private readonly sessions = new Map<number, Session>();
  private readonly anomalies: Anomaly[] = [];
  private names = 0;

  constructor(
    private readonly context: { readonly world: World; readonly tally: Tally },
    private readonly ttlSeconds: number,
  ) {}

  async step(host: MemberClient, client: number): Promise<void> {
    const session = this.sessions.get(client);
    try {
      if (session === undefined) await this.begin(host, client);
      else if (host.random.below(12) === 0) this.sessions.delete(client);
      else if (host.random.below(2) === 0) await this.renew(host, client, session);
      else await this.look(host, client, session);
      this.context.tally.acknowledged++;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.context.tally.failed++;
    }
  }

  /** Waits until all abandoned leases have expired. */
  async finish(host: MemberClient): Promise<void> {
    this.sessions.clear();
    for (;;) {
      const { entries } = await host.coordination.range(PREFIX, prefixRangeEnd(PREFIX));
      if (entries.length === 0) return;
      await host.pause(500_000);
    }
  }

  check() {
    return [{ name: 'lease-kept', verdict: verdictOf(this.anomalies) }];
  }

  private async begin(host: MemberClient, client: number): Promise<void> {
    const askedAt = this.context.world.now;
    const key = Buffer.from(`lease/${++this.names}`);
    const lease = await host.call('outcome-unknown', (node) => node.coordination.grantLease(this.ttlSeconds));
    const put = { kind: 'put', key, value: key, lease } as const;
    try {
      await host.coordination.transaction({ compare: [], success: [put], failure: [] });
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
      // The lease expired before its first key was written.
      this.expectGone({ key, lease, ttlUs: this.ttlSeconds * 1e6, renewedAt: askedAt });
      return;
    }
    this.sessions.set(client, { key, lease, ttlUs: this.ttlSeconds * 1e6, renewedAt: askedAt });
  }

  private async renew(host: MemberClient, client: number, session: Session): Promise<void> {
    const askedAt = this.context.world.now;
    const seconds = await host.call('unavailable', (node) => node.coordination.keepLeaseAlive(session.lease));
    if (seconds > 0) session.renewedAt = askedAt;
    else this.lost(client, session);
  }

  private async look(host: MemberClient, client: number, session: Session): Promise<void> {
    const { entries } = await host.coordination.range(session.key);
    if (entries.length === 0) this.lost(client, session);
  }

  private lost(client: number, session: Session): void {
    this.sessions.delete(client);
    this.expectGone(session);
  }

  /** Reports an anomaly if a lease has disappeared before the end of its time to live. */
  private expectGone(session: Session): void {
    const { now } = this.context.world;
    if (now >= certainUntil(session)) return;
    const { key, ttlUs, renewedAt } = session;
    const detail = `${key.toString()} is gone at ${now}, ${now - renewedAt} µs after its last renewal for ${ttlUs} µs`;
    this.anomalies.push({ name: 'lease-ended-early', detail, operations: [] });
  }
}
