import { type CoordinationChange, type CoordinationPosition, limitChangeOf, type OracleClock } from '@synod/metadata';
import type { StoreReader } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { LeaseId, Revision } from '../state/requests';
import type { Applied, EtcdStateMachine } from '../state/state-machine';
import { authChanges } from './records';

export interface Position {
  readonly revision: Revision;
  readonly clusterRevision: Revision;
  readonly authRevision: bigint;
  readonly authEnabled: boolean;
}

/** Note about one batch of applied commands. */
export interface Mark {
  readonly ts: bigint;
  readonly before: Position;
  /** Revision after the batch. The changes of the clients' keys are in the history. */
  readonly revision: Revision;
  /** Changes of users, roles, settings and quotas, which have no history of that length. */
  readonly others: readonly CoordinationChange[] | undefined;
  /** Times to live of the leases that got keys. A lease may be gone when a backup asks for its keys. */
  readonly ttls: ReadonlyMap<LeaseId, bigint> | undefined;
}

/**
 * Ties the order of the log to the timestamps of the store. Invariant `stamps-follow-acknowledgements`: the leader stamps a batch with
 * the oracle's next timestamp, before any proposer has its result. So a write of the store that was acknowledged before has a lower
 * timestamp, and one that begins after the result has no lower one. The journal is in memory, and covers one term of the oracle.
 */
export class Journal implements BackgroundTask {
  /** Marks in the order of their timestamps. */
  marks: Mark[] = [];
  /** Timestamp after which the journal has all changes. */
  sinceTs = 0n;
  position: Position;
  /** First timestamp of the oracle's term, which identifies it. */
  private termTs: bigint | undefined;

  constructor(
    private readonly machine: Pick<EtcdStateMachine, 'keySpaces' | 'authSpace'>,
    private readonly store: StoreReader,
    private readonly clock: () => OracleClock | undefined,
    private readonly marksMax: number,
  ) {
    this.position = this.readPosition();
  }

  applied({ changes, clusterChanges, separated, authChanged, authNames }: Applied): void {
    const before = this.position;
    this.position =
      separated || authChanged
        ? this.readPosition()
        : {
            revision: changes.at(-1)?.revision ?? before.revision,
            clusterRevision: clusterChanges.at(-1)?.revision ?? before.clusterRevision,
            authRevision: before.authRevision,
            authEnabled: before.authEnabled,
          };
    const clock = this.follow();
    if (clock === undefined) return;
    const others = authChanged ? authChanges(this.machine.authSpace, this.store, authNames) : [];
    for (const { events } of clusterChanges)
      others.push(...events.flatMap(({ type, entry }) => limitChangeOf(type, entry) ?? []));
    if (changes.length === 0 && others.length === 0) return;
    const { revision } = this.position;
    const ttls = this.ttlsOf(changes);
    this.marks.push({ ts: clock.nextTs, before, revision, others: others.length > 0 ? others : undefined, ttls });
    if (this.marks.length <= this.marksMax) return;
    this.sinceTs = this.marks.splice(0, Math.ceil(this.marksMax / 10)).at(-1)?.ts ?? this.sinceTs;
  }

  reloaded(): void {
    this.position = this.readPosition();
  }

  resign(): void {
    this.marks = [];
    this.termTs = undefined;
  }

  /** Begins anew if the oracle has a new term. Returns undefined unless this member holds the oracle. */
  follow(): OracleClock | undefined {
    const clock = this.clock();
    if (clock === undefined || clock.termTs === this.termTs) return clock;
    this.marks = [];
    this.termTs = clock.termTs;
    this.sinceTs = clock.termTs;
    return clock;
  }

  /** Returns the marks after a timestamp. */
  after(ts: bigint): Mark[] {
    return this.marks.slice(this.marks.findLastIndex((mark) => mark.ts <= ts) + 1);
  }

  private ttlsOf(changes: Applied['changes']): Mark['ttls'] {
    let ttls: Map<LeaseId, bigint> | undefined;
    for (const { events } of changes) {
      for (const { entry } of events) {
        if (entry.lease === 0n || ttls?.has(entry.lease) === true) continue;
        // If the lease has ended in this batch, so has its key.
        const lease = this.machine.keySpaces.clients.lease(this.store, entry.lease);
        if (lease !== undefined) (ttls ??= new Map()).set(lease.id, lease.ttlSeconds);
      }
    }
    return ttls;
  }

  private readPosition(): Position {
    const { keySpaces, authSpace } = this.machine;
    const { revision: authRevision, enabled: authEnabled } = authSpace.meta(this.store);
    const [revision, clusterRevision] = [
      keySpaces.clients.meta(this.store).revision,
      keySpaces.cluster.meta(this.store).revision,
    ];
    return { revision, clusterRevision, authRevision, authEnabled };
  }
}

export function positionText({ revision, clusterRevision, authRevision, authEnabled }: Position): CoordinationPosition {
  return {
    revision: String(revision),
    clusterRevision: String(clusterRevision),
    authRevision: String(authRevision),
    authEnabled,
  };
}
