import type { Anomaly } from '@synod/simulation';

/** A client's claim that it owns the lock. */
export interface Claim {
  readonly owner: string;
  /** Fencing token of the lock or election. */
  readonly token: bigint;
  /** Whether the owner definitely still holds the lock: its lease is valid, and it has not unlocked. */
  readonly certain: boolean;
}

/**
 * Resource that is protected by a lock with fencing tokens. The resource rejects every token below the highest one seen, so former lock
 * owners cannot change it. If it rejects the current owner, the workload reports an anomaly.
 * Source: Burrows, "The Chubby Lock Service", OSDI 2006, §2.4.
 */
export class FencedResource {
  readonly anomalies: Anomaly[] = [];
  private highest = 0n;
  private owner: string | undefined;

  /**
   * Uses the resource that a lock protects.
   * @returns false if the fencing token is rejected
   */
  use({ owner, token, certain }: Claim): boolean {
    const refused = token < this.highest || (token === this.highest && owner !== this.owner);
    if (!refused) [this.highest, this.owner] = [token, owner];
    else if (certain) {
      const detail = `${owner} with token ${token}, after ${this.owner} with ${this.highest}`;
      this.anomalies.push({ name: 'owner-fenced-off', detail, operations: [] });
    }
    return !refused;
  }

  /** Handles a client's loss of its lock. Reports an anomaly if the client should still hold it. */
  deposed({ owner, token, certain }: Claim): void {
    if (!certain) return;
    const detail = `${owner} with token ${token} lost its place`;
    this.anomalies.push({ name: 'owner-deposed', detail, operations: [] });
  }
}
