import type { Group, ProposeResult } from '@synod/groups';
import type { StoreReader, Traced } from '@synod/runtime';
import type { Lessor } from './lessor';
import type { MemberOperation } from '../membership/member-changes';
import type { Membership } from '../membership/membership';
import { EtcdError } from '../state/errors';
import { failure } from '../commands/failure';
import type { LeaderRequest, LeaderResponse } from './leader-requests';
import type { Separation } from './separation';
import type { StateDigests } from './state-digests';
import type { KeySpaces } from '../state/key-spaces';
import type { LeaseId } from '../state/requests';
import type { ApplyResult } from '../state/results';

/** Executes requests that only the leader can handle. They come from this member or are forwarded by other members. */
export class LeaderOperations {
  constructor(
    private readonly group: Group<ApplyResult>,
    private readonly keySpaces: KeySpaces,
    private readonly store: StoreReader,
    private readonly lessor: Lessor,
    private readonly digests: StateDigests,
    private readonly membership: Pick<Membership, 'change'>,
    private readonly separation: Pick<Separation, 'comesFirst'>,
  ) {}

  /**
   * Executes a request that needs the leader.
   * @throws {SynodError} `not-leader` or `overloaded` if the request had no effect; `outcome-unknown` if the request may have had an effect
   */
  async answer(request: LeaderRequest): Promise<LeaderResponse> {
    switch (request.kind) {
      case 'propose': {
        const proposed = await this.propose([request.command]);
        if (proposed.kind !== 'applied') throw failure(proposed);
        return { kind: 'applied', result: proposed.result[0] as ApplyResult };
      }
      case 'propose-all': {
        const proposed = await this.propose(request.commands);
        if (proposed.kind !== 'applied') throw failure(proposed);
        return { kind: 'applied-all', results: proposed.result };
      }
      case 'barrier':
        return { kind: 'barrier', applied: await this.confirmLeadership() };
      case 'keep-alive':
        return this.lessor.whileRenewing(request.lease, () => this.keepAlive(request.lease));
      case 'time-to-live':
        return this.timeToLive(request.lease);
      case 'report-state':
        if (this.group.status().role !== 'leader') throw failure({ kind: 'not-leader', leader: undefined });
        this.digests.report(request.report);
        return { kind: 'state-reported' };
      case 'change-members':
        return this.members(request.operation);
    }
  }

  /** Proposes a batch of client and service commands, and returns their results in order. */
  propose(
    commands: readonly Uint8Array[],
    callers?: readonly Traced[],
  ): Promise<ProposeResult<readonly ApplyResult[]>> {
    if (this.separation.comesFirst) return Promise.resolve({ kind: 'not-leader', leader: undefined });
    return this.group.proposeAll(commands, callers);
  }

  private async members(operation: MemberOperation): Promise<LeaderResponse> {
    // Confirm the leadership first. A former leader may have an outdated list of members, and could wrongly reject the change for good.
    await this.confirmLeadership();
    try {
      return { kind: 'members-changed', configuration: await this.membership.change(operation) };
    } catch (error) {
      if (error instanceof EtcdError) return { kind: 'members-changed', refusal: error.code };
      throw error;
    }
  }

  private async keepAlive(lease: LeaseId): Promise<LeaderResponse> {
    // Confirm the leadership first. If a former leader renewed the lease, the new leader would not know of the renewal, and could expire
    // the lease early.
    await this.confirmLeadership();
    const { revision } = this.keySpaces.clients.meta(this.store);
    return { kind: 'kept-alive', revision, ttlSeconds: (await this.lessor.renew(lease)) ?? 0n };
  }

  private async timeToLive(lease: LeaseId): Promise<LeaderResponse> {
    await this.confirmLeadership();
    const { revision } = this.keySpaces.clients.meta(this.store);
    const state = this.lessor.remaining(lease);
    if (state === undefined) {
      return { kind: 'lease-state', revision, grantedSeconds: 0n, remainingSeconds: -1n, keys: [] };
    }
    return { kind: 'lease-state', revision, ...state, keys: this.keySpaces.attachedKeys(this.store, lease) };
  }

  /** Confirms with a majority that this member still leads. @returns the last log position (instance) that this member has applied */
  private async confirmLeadership(): Promise<number> {
    const barrier = await this.group.readBarrier();
    if (barrier.kind !== 'ready') throw failure(barrier);
    return barrier.applied;
  }
}
