import type { etcdserverpb } from '@synod/messages';
import type { CallContext } from '@synod/rpc';
import type { RemoteCaller } from '../../auth/caller';
import type { Waiter } from '../../requests/leader-access';
import { resultOf } from '../../commands/result-of';
import type { ApplyResult } from '../../state/results';
import { callerOf } from '../guards/caller-of';
import { decodePut } from '../wire/decode';
import { encodePut } from '../wire/encode';
import { asStatus, type ServedMember, wantsLeader } from '../member';

/** Callbacks that receive the result of each put on a stream. Each put causes exactly one callback. */
export interface PutOutcomes<Put> {
  succeeded(put: Put, response: etcdserverpb.PutResponse): void;
  failed(put: Put, error: unknown): void;
}

/**
 * Passes the puts of one stream directly to the `CoordinationHost`, which makes the same checks as for a `Put` call. Uses callbacks instead
 * of promises, so that a pending put needs only one small object.
 */
export class DirectPuts<Put> {
  private readonly caller: RemoteCaller;
  private readonly needsLeader: boolean;

  constructor(
    private readonly member: ServedMember,
    context: CallContext,
    private readonly outcomes: PutOutcomes<Put>,
  ) {
    this.caller = callerOf(context);
    this.needsLeader = wantsLeader(context);
  }

  /**
   * Whether puts may currently take the fast path that skips the `Put` handler. The fast path is off in a secure cluster and on a learner.
   * For a client that set etcd's require-leader option, it is also off while the cluster has no leader.
   */
  get areAllowed(): boolean {
    const { host, isLearner } = this.member;
    return host.security === undefined && !isLearner && (!this.needsLeader || host.hasLeader);
  }

  start(put: Put, request: etcdserverpb.PutRequest__Output): void {
    const waiter = new WaitingPut(put, this.member, this.outcomes);
    try {
      this.member.host.submitPut(decodePut(request), this.caller, waiter);
    } catch (error) {
      waiter.reject(error);
    }
  }
}

class WaitingPut<Put> implements Waiter {
  constructor(
    private readonly put: Put,
    private readonly member: ServedMember,
    private readonly outcomes: PutOutcomes<Put>,
  ) {}

  resolve(result: ApplyResult): void {
    try {
      this.outcomes.succeeded(this.put, encodePut(resultOf('put', result), this.member.header));
    } catch (error) {
      this.reject(error);
    }
  }

  reject(error: unknown): void {
    this.outcomes.failed(this.put, asStatus(error));
  }
}
