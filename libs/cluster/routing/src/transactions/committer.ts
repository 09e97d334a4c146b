import {
  coordinatorProtocol,
  type CoordinatorRequest,
  type CoordinatorResponse,
  type Footprint,
} from '@synod/messages';
import { type Call, type FailoverRules, SynodError, type Target } from '@synod/runtime';
import type { Decision, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import type { Routing } from '../routing/routing';
import { FailoverClient } from '../pipeline/send/failover-client';

/** Final outcome of a transaction attempt, as reported by a coordinator. */
export interface AttemptOutcome {
  readonly outcome: Decision;
  /** Whether the attempt was aborted because of another transaction. */
  readonly conflict: boolean;
  readonly reason: string;
  /** Key that caused the conflict, or the start of the range that did; undefined if it is unknown. */
  readonly key?: Buffer | undefined;
}

/** Time limit for the answer of one coordinator. Coordinators answer a commit within 5 s. */
const COMMIT_TRY_US = 6_000_000;
const OUTCOME_TRY_US = 3_000_000;

/**
 * Sends commits to a transaction coordinator, first to one near the anchor's leader. That saves the round trip between the two.
 * If the answer to a commit is lost, the commit is not sent again. The caller
 * must then ask for the result with `outcome`.
 */
export class Committer {
  private readonly failover: FailoverClient<CoordinatorRequest, CoordinatorResponse>;
  private readonly coordinators: Target;

  constructor(
    ports: ClientPorts,
    private readonly routing: Routing,
  ) {
    this.failover = new FailoverClient<CoordinatorRequest, CoordinatorResponse>(
      ports,
      coordinatorProtocol(),
      () => routing.cluster?.clusterId,
    );
    this.coordinators = routing.service('txn-coordinator', ports.random.below(1 << 16));
  }

  /**
   * Commits a transaction attempt.
   * @throws {SynodError} `outcome-unknown` if the attempt may have committed; the caller must then ask for the result with `outcome`. Any
   * other error means that the commit did not start.
   */
  commit(attempt: TxnAttempt, footprint: Footprint, call: Call): Promise<AttemptOutcome> {
    return this.ask(attempt.txn, { kind: 'commit', attempt, ...footprint }, call, {
      effect: 'once',
      tryTimeoutUs: COMMIT_TRY_US,
    });
  }

  /**
   * Returns the final outcome of a transaction attempt. Aborts the attempt if it has no decision yet. Asks one coordinator after another.
   * @throws {SynodError} `outcome-unknown`, `unavailable` or `overloaded` if no coordinator returned the outcome in time
   */
  outcome(txn: TxnHandle, attempt: number, call: Call): Promise<AttemptOutcome> {
    return this.ask(txn, { kind: 'outcome', txn, attempt }, call, {
      effect: 'idempotent',
      tryTimeoutUs: OUTCOME_TRY_US,
    });
  }

  close(): void {
    this.failover.close();
  }

  private async ask(
    { anchor }: TxnHandle,
    request: CoordinatorRequest,
    call: Call,
    rules: FailoverRules,
  ): Promise<AttemptOutcome> {
    const { routing, coordinators } = this;
    const candidates = (): readonly string[] => {
      const shard = routing.shard(anchor);
      return routing.zones.nearestFirst(coordinators.candidates(), shard.leader ?? shard.candidates()[0]);
    };
    const answer = await this.failover.ask({ ...coordinators, candidates }, request, call, rules);
    if (answer.kind === 'outcome') return answer;
    throw new SynodError('outcome-unknown', `a coordinator answered ${request.kind} with ${answer.kind}`);
  }
}
