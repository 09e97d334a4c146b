import type { Anomaly } from '@synod/simulation';

/** Information that the owner of a lock has about this lock. */
export interface Claim {
  readonly owner: string;
  /** Fencing token of the lock or election. */
  readonly token: bigint;
  /** Whether the owner is certain to hold the lock now: its lease is still valid, and it has not released the lock. */
  readonly certain: boolean;
}

/**
 * Resource that a lock protects. Rejects every token below the highest token seen, so former owners cannot change the resource. A rejection
 * of the present owner is an anomaly.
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

  /** Records that a client has lost its lock. Reports an anomaly if the client was guaranteed to still hold the lock. */
  deposed({ owner, token, certain }: Claim): void {
    if (!certain) return;
    const detail = `${owner} with token ${token} lost its place`;
    this.anomalies.push({ name: 'owner-deposed', detail, operations: [] });
  }
}
