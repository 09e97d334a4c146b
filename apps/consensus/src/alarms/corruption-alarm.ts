import { type Clock, Ticker, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { type Alarms, isSuspended } from './alarms';

/** Maximum time between a change of the state and the check for a corruption alarm about this member. */
const CHECK_US = 1_000_000;

export interface CorruptionAlarmOptions {
  readonly alarms: Alarms;
  /** Returns this member's etcd member id, which identifies it in alarms. */
  readonly self: () => bigint;
  /** Reports whether a current member has this etcd member id. */
  readonly isMember: (member: bigint) => boolean;
  /** Called once if a corruption alarm reports that this member has diverged from the majority. */
  readonly differs: () => void;
}

/**
 * Raises a CORRUPT alarm when the members' states differ, and starts the repair if the alarm names this member.
 *
 * If a majority agrees on one state, the alarm names the member whose state differs. That member leaves the cluster, and rejoins as a new
 * replica with the majority's state. The leader then clears the alarm (see `AbsentMembers`).
 *
 * If no majority agrees, the correct state is unknown. In that case the alarm names no member, and stays until an operator clears it.
 */
export class CorruptionAlarm implements BackgroundTask {
  private readonly ticker: Ticker;

  constructor(
    ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly options: CorruptionAlarmOptions,
  ) {
    this.ticker = new Ticker(ports, { busyUs: CHECK_US }, () => this.check());
    this.ticker.wake();
  }

  /**
   * Raises the corruption alarm, unless it is already raised.
   * @param member id of the corrupt member; 0n if unknown
   */
  async raise(member: bigint): Promise<void> {
    const { alarms, isMember } = this.options;
    // Raise no alarm for a member that was replaced in the meantime: its wrong state no longer exists.
    if (member !== 0n && !isMember(member)) return;
    if (alarms.raised.some((alarm) => alarm.type === 'corrupt' && alarm.member === member)) return;
    await alarms.changeAutomatically('raise', { member, type: 'corrupt' });
  }

  applied(): void {
    this.ticker.wake();
  }

  reloaded(): void {
    this.ticker.wake();
  }

  stop(): void {
    this.ticker.stop();
  }

  private check(): boolean {
    const { alarms, self, differs } = this.options;
    const named = alarms.stored.some(
      (alarm) =>
        alarm.automatic &&
        alarm.member !== 0n &&
        alarm.member === self() &&
        (alarm.type === 'corrupt' || isSuspended(alarm)),
    );
    if (named) {
      this.stop();
      differs();
    }
    return false;
  }
}
