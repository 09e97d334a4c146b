import {
  coordinatorProtocol,
  type CoordinatorRequest,
  type CoordinatorResponse,
  type Footprint,
} from '@synod/messages';
import { type ClientPorts, FailoverClient, type ShardRouter } from '@synod/routing';
import type { Call, Cancel, Delivery, Target } from '@synod/runtime';
import type { Decision, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';

/** Final outcome of a transaction attempt, as reported by a coordinator. */
export interface AttemptOutcome {
  readonly outcome: Decision;
  /** Whether the attempt was aborted because of another transaction. */
  readonly conflict: boolean;
  readonly reason: string;
  /** Key that caused the conflict, or the start of the range that did; undefined if it is unknown. */
  readonly key?: Buffer | undefined;
  /** Whether the client has ended the attempt itself, because another transaction had claimed `key`. */
  readonly hasYielded?: true;
}

/** Time limit for the answer of one coordinator. Coordinators answer a commit within 5 s, unless the shards are slow. */
const COMMIT_TRY_US = 6_000_000;
const OUTCOME_TRY_US = 3_000_000;

/**
 * Sends commits to a transaction coordinator, first to one near the anchor's leader. That saves the round trip between the two.
 * If the answer to a commit is lost, the commit is not sent again. The caller
 * must then ask for the result with `outcome`.
 */
export class Committer {
  private readonly stopFollowing: Cancel;
  private readonly failover: FailoverClient<CoordinatorRequest, CoordinatorResponse>;
  private readonly coordinators: Target;

  constructor(
    ports: ClientPorts,
    private readonly router: ShardRouter,
  ) {
    const { routing } = router;
    this.failover = new FailoverClient(
      { ...ports, routes: routing.routes },
      coordinatorProtocol(),
      () => routing.cluster?.clusterId,
    );
    this.stopFollowing = routing.onRestart(({ address }) => this.failover.reconnect(address));
    this.coordinators = routing.service('txn-coordinator', ports.random.below(1 << 16));
  }

  /**
   * Commits a transaction attempt.
   * @throws {SynodError} `outcome-unknown` if the attempt may have committed; the caller must then ask for the result with `outcome`. Any
   * other error means that the commit did not start.
   */
  commit(attempt: TxnAttempt, footprint: Footprint, call: Call, delivery?: Delivery): Promise<AttemptOutcome> {
    const request = { kind: 'commit', attempt, ...footprint } as const;
    const rules = { tryTimeoutUs: COMMIT_TRY_US, delivery, isPatient: true };
    return this.failover.ask(this.near(attempt.txn), request, call, rules);
  }

  /**
   * Returns the final outcome of a transaction attempt. Aborts the attempt if it has no decision yet. Asks one coordinator after another.
   * @throws {SynodError} `outcome-unknown`, `unavailable` or `overloaded` if no coordinator returned the outcome in time
   */
  outcome(txn: TxnHandle, attempt: number, call: Call): Promise<AttemptOutcome> {
    return this.failover.ask(this.near(txn), { kind: 'outcome', txn, attempt }, call, { tryTimeoutUs: OUTCOME_TRY_US });
  }

  close(): void {
    this.stopFollowing();
    this.failover.close();
  }

  private near({ anchor }: TxnHandle): Target {
    const { coordinators } = this;
    const { routing } = this.router;
    return {
      ...coordinators,
      candidates: () => routing.zones.nearestFirst(coordinators.candidates(), routing.firstNodeOf(anchor)),
    };
  }
}
