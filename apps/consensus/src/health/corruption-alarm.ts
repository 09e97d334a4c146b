import type { Cancel, Log, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { Alarm } from '../state/requests';
import type { Alarms } from './alarms';

/** Interval at which this member checks for a corruption alarm about itself. */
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
 * Raises a CORRUPT alarm when the members' states differ, and clears the alarm after the repair.
 *
 * If a majority agrees on one state, the alarm names the member whose state differs. That member leaves the cluster, and rejoins as a new
 * replica with the majority's state. The leader then clears the alarm.
 *
 * If no majority agrees, the correct state is unknown. In that case the alarm names no member, and stays until an operator clears it.
 */
export class CorruptionAlarm implements BackgroundTask {
  private cancel: Cancel;
  private leads = false;
  private reported = false;
  private clearing = false;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    private readonly options: CorruptionAlarmOptions,
  ) {
    this.cancel = ports.timers.after(CHECK_US, () => this.check());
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

  lead(): void {
    this.leads = true;
  }

  resign(): void {
    this.leads = false;
  }

  stop(): void {
    this.cancel();
  }

  private check(): void {
    const { alarms, self, isMember, differs } = this.options;
    for (const alarm of alarms.raised) {
      if (alarm.type !== 'corrupt' || !alarm.automatic || alarm.member === 0n) continue;
      if (alarm.member === self() && !this.reported) {
        this.reported = true;
        differs();
      }
      if (this.leads && !isMember(alarm.member)) void this.clear(alarm);
    }
    this.cancel = this.ports.timers.after(CHECK_US, () => this.check());
  }

  private async clear(alarm: Alarm): Promise<void> {
    if (this.clearing) return;
    this.clearing = true;
    this.ports.log.info('the member whose state differed is gone; clearing the CORRUPT alarm', {
      member: alarm.member,
    });
    await this.options.alarms.changeAutomatically('clear', alarm);
    this.clearing = false;
  }
}
