import type { StoreReader } from '@synod/runtime';
import type { Caller } from '../auth/caller';
import type { BackgroundTask } from '../background-task';
import { resultOf } from '../commands/result-of';
import { isRaised } from '../state/alarm';
import type { KeySpace } from '../state/key-space';
import type { Alarm, AlarmChange, Revision } from '../state/requests';
import type { ApplyResult } from '../state/results';

/**
 * Returns the mark of an outvoted member, which makes that member replace its data. The mark is an automatic alarm without a type, so it
 * forbids nothing.
 */
export function suspended(member: bigint): Alarm {
  return { member, type: 'none', automatic: true };
}

export function isSuspended({ type, automatic }: Alarm): boolean {
  return type === 'none' && automatic;
}

/** Reads the cluster's alarms from this member's state, and changes them through the log. */
export class Alarms implements BackgroundTask {
  /** Cached alarms. Reset to undefined when the state changes. */
  private cached: readonly Alarm[] | undefined;

  constructor(
    private readonly keySpace: KeySpace,
    private readonly store: StoreReader,
    private readonly log: {
      /** Proposes to raise or clear an alarm. Rejects with `EtcdError`. */
      readonly propose: (change: AlarmChange, caller: Caller) => Promise<ApplyResult>;
      /** Waits until this member has applied all changes that the cluster acknowledged before the call. */
      readonly readBarrier: () => Promise<void>;
    },
  ) {}

  /** Active alarms according to this member's state. This state may lag behind the leader's. */
  get raised(): readonly Alarm[] {
    return this.stored.filter((alarm) => !isSuspended(alarm));
  }

  /** Active and suspended alarms according to this member's state. */
  get stored(): readonly Alarm[] {
    return (this.cached ??= this.keySpace.meta(this.store).alarms);
  }

  /** Whether the members' states differ, and no majority shows which is right. */
  get isDisputed(): boolean {
    return this.stored.some(({ type, member, automatic }) => type === 'corrupt' && member === 0n && automatic);
  }

  isRaised(type: Alarm['type']): boolean {
    return isRaised(this.stored, type);
  }

  /** Returns all raised alarms. The read is linearizable. */
  async list(): Promise<readonly Alarm[]> {
    await this.log.readBarrier();
    return this.raised;
  }

  /** Raises or clears alarms. @returns the alarms that this call raised or cleared */
  async change(
    change: Omit<AlarmChange, 'kind'>,
    caller: Caller = 'client',
  ): Promise<{ readonly revision: Revision; readonly alarms: readonly Alarm[] }> {
    return resultOf('alarms', await this.log.propose({ kind: 'alarm', ...change }, caller));
  }

  /** Raises or clears an alarm automatically, without an operator's request. Ignores errors. */
  async changeAutomatically(action: AlarmChange['action'], { member, type }: Omit<Alarm, 'automatic'>): Promise<void> {
    await this.change({ action, member, type, automatic: true }, 'service').catch(() => undefined);
  }

  applied(): void {
    this.cached = undefined;
  }

  reloaded(): void {
    this.cached = undefined;
  }
}
