import type { Cancel, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { Alarm } from '../state/requests';
import { type Alarms, isSuspended, suspended } from './alarms';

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
 * Records in the log that the members' states differ, and starts the repair if the record names this member.
 *
 * If a majority agrees on one state, the member whose state differs gets a mark, which forbids nothing. That member stops as soon as it
 * applies the mark, and rejoins as a new replica with the majority's state. The leader then clears the mark (see `AbsentMembers`).
 *
 * If no majority agrees, the correct state is unknown. In that case a CORRUPT alarm names no member, and stays until an operator clears it.
 */
export class CorruptionAlarm implements BackgroundTask {
  private readonly cancel: Cancel;
  private stopped = false;

  constructor(
    ports: { readonly timers: Timers },
    private readonly options: CorruptionAlarmOptions,
  ) {
    this.cancel = ports.timers.after(0, () => this.check());
  }

  /**
   * Raises the corruption alarm, unless it is already raised.
   * @param member id of the corrupt member; 0n if unknown
   */
  async raise(member: bigint): Promise<void> {
    const { alarms, isMember } = this.options;
    // Raise no alarm for a member that was replaced in the meantime: its wrong state no longer exists.
    if (member !== 0n && !isMember(member)) return;
    if (alarms.stored.some((alarm) => alarm.member === member && isVerdict(alarm))) return;
    await alarms.changeAutomatically('raise', member === 0n ? { member, type: 'corrupt' } : suspended(member));
  }

  applied(): void {
    this.check();
  }

  reloaded(): void {
    this.check();
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private check(): void {
    const { alarms, self, differs } = this.options;
    const named = alarms.stored.some((alarm) => isVerdict(alarm) && alarm.member !== 0n && alarm.member === self());
    if (!named || this.stopped) return;
    this.stop();
    differs();
  }
}

/** Reports whether an alarm is the result of a corruption check. */
function isVerdict(alarm: Alarm): boolean {
  return alarm.automatic && (alarm.type === 'corrupt' || isSuspended(alarm));
}
