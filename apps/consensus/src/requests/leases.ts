import type { Clock, Random, Store } from '@synod/runtime';
import { identityOf, type Caller } from '../auth/caller';
import type { Gatekeeper } from '../auth/gatekeeper';
import { RateLimit } from '../auth/rate-limit';
import type { LeaderAccess } from './leader-access';
import type { Proposals } from './proposals';
import type { ReadGate } from './read-gate';
import { resultOf } from '../commands/result-of';
import { EtcdError } from '../state/errors';
import type { KeySpaces } from '../state/key-spaces';
import type { LeaseId, Revision } from '../state/requests';

/**
 * Maximum number of leases that a member grants to one MapReduce worker per second. The limit is needed because the storage quota does not
 * apply to these leases.
 */
const WORKER_LEASES_MAX = 4;

/** State of a lease, as `timeToLive` returns it. */
export interface LeaseState {
  readonly revision: Revision;
  readonly grantedSeconds: bigint;
  /** Remaining time of the lease; -1 if the lease does not exist. */
  readonly remainingSeconds: bigint;
  readonly keys: readonly Buffer[];
}

/** Dependencies of `Leases`. */
export interface LeaseParts {
  readonly ports: { readonly clock: Clock; readonly random: Random };
  readonly store: Store;
  readonly keySpaces: KeySpaces;
  readonly access: LeaderAccess;
  readonly gate: ReadGate;
  readonly gatekeeper: Gatekeeper;
  readonly proposals: Proposals;
  readonly electionTimeoutUs: number;
}

/** Handles clients' requests about leases. Any member can handle them. Every method throws `EtcdError` if the request fails. */
export class Leases {
  private readonly ttlMinSeconds: bigint;
  private readonly workerGrants: RateLimit;

  constructor(private readonly parts: LeaseParts) {
    this.ttlMinSeconds = ttlMinSeconds(parts.electionTimeoutUs);
    this.workerGrants = new RateLimit(parts.ports.clock, WORKER_LEASES_MAX);
  }

  /** Grants a lease. @param id id of the new lease; 0n to let the server choose one */
  async grant(
    id: LeaseId,
    ttlSeconds: bigint,
    caller: Caller = 'client',
  ): Promise<{ readonly revision: Revision; readonly id: LeaseId; readonly ttlSeconds: bigint }> {
    const { proposals, gatekeeper } = this.parts;
    const isService = identityOf(caller) === 'service';
    if (!isService) proposals.admit(0);
    // With a chosen id, a node could take the place of another node's expired lease.
    if (isService && gatekeeper.secure && id !== 0n) throw new EtcdError('permission-denied');
    const node = gatekeeper.secure && typeof caller === 'object' ? caller.node : undefined;
    if (node?.role === 'mapreduce-worker' && !this.workerGrants.take(node.nodeId, 1)) {
      throw new EtcdError('too-many-requests');
    }
    // Raise the time to live to the minimum before the proposal. Members may have different minimums, but all must apply the same value.
    const raised = ttlSeconds < this.ttlMinSeconds ? this.ttlMinSeconds : ttlSeconds;
    for (;;) {
      const chosen = id === 0n ? this.drawId() : id;
      const forCluster = isService ? ({ forCluster: true } as const) : {};
      const grant = { kind: 'lease-grant', id: chosen, ttlSeconds: raised, ...forCluster } as const;
      const result = await proposals.propose(grant, caller);
      if (id === 0n && result.kind === 'refused' && result.error === 'lease-exists') continue;
      return resultOf('lease-granted', result);
    }
  }

  async revoke(id: LeaseId, caller: Caller = 'client'): Promise<Revision> {
    const { keySpaces, store } = this.parts;
    const [holder] = keySpaces.withLease(store, id);
    // Clients do not see the leases of services.
    if (identityOf(caller) === 'client' && holder === keySpaces.cluster) throw new EtcdError('lease-not-found');
    return resultOf('lease-revoked', await this.parts.proposals.propose({ kind: 'lease-revoke', id }, caller)).revision;
  }

  /**
   * Renews a lease.
   * @returns the store's revision, and the lease's time to live (0 if the lease does not exist)
   */
  async keepAlive(
    lease: LeaseId,
    caller: Caller = 'client',
  ): Promise<{ readonly revision: Revision; readonly ttlSeconds: bigint }> {
    const { gatekeeper, gate, access } = this.parts;
    if (gatekeeper.enabled) {
      // First wait until this member has applied the lease and its keys, because the permissions depend on them.
      await gate.pass();
      await gatekeeper.require(
        caller,
        (authorities, store, authority) =>
          authorities.refuseAnonymous(store, authority) ?? authorities.refuseLease(store, authority, lease, 'write'),
      );
    }
    return access.ask({ kind: 'keep-alive', lease });
  }

  /**
   * Returns the state of a lease.
   * @param withKeys whether to include the keys that are attached to the lease; the caller needs permission to read these keys
   */
  async timeToLive(lease: LeaseId, withKeys = true, caller: Caller = 'client'): Promise<LeaseState> {
    const state = await this.parts.access.ask({ kind: 'time-to-live', lease });
    await this.parts.gatekeeper.require(
      caller,
      (authorities, store, authority) =>
        authorities.refuseAnonymous(store, authority) ??
        (withKeys ? authorities.refuseKeys(store, authority, 'read', state.keys) : undefined),
    );
    return state;
  }

  /** Lists client leases. The caller must be an administrator or have read access to every leased key. */
  async list(caller: Caller = 'client'): Promise<LeaseId[]> {
    const { keySpaces, store, gate, gatekeeper } = this.parts;
    await gate.pass();
    const list = (): LeaseId[] => [...keySpaces.clients.leases(store)].map(({ id }) => id);
    await gatekeeper.require(caller, (authorities, store, authority) => {
      if (authorities.refuseAdministration(store, authority) === undefined) return undefined;
      const refusals = list().map((id) => authorities.refuseLease(store, authority, id, 'read'));
      return authorities.refuseAnonymous(store, authority) ?? refusals.find((refusal) => refusal !== undefined);
    });
    return list();
  }

  /** Draws a random lease id: a positive 63-bit number, as etcd's clients expect. */
  private drawId(): LeaseId {
    return (this.parts.ports.random.bytes(8).readBigUInt64BE() >> 1n) | 1n;
  }
}

/** Returns the minimum lease TTL in seconds: 1.5 election timeouts, rounded up, as in etcd. A shorter lease could expire during an election. */
function ttlMinSeconds(electionTimeoutUs: number): bigint {
  return BigInt(Math.ceil((1.5 * electionTimeoutUs) / 1_000_000));
}
