import { type Clock, type Log, type Probes, Ticker, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { Membership } from '../membership/membership';
import type { MemberCommands } from '../commands/member-commands';
import type { Alarm, AlarmChange } from '../state/requests';
import { type Alarms, isSuspended, suspended } from './alarms';

/** Number of election timeouts after which a member that does not follow the log counts as absent. A quick restart takes less. */
export const ABSENT_AFTER_ELECTIONS = 5;
/** Number of election timeouts that a marked member gets to stop. */
export const STOPS_WITHIN_ELECTIONS = 5;

export interface AbsentMembersOptions {
  readonly alarms: Pick<Alarms, 'stored'>;
  readonly members: Pick<Membership, 'includes' | 'progressOf'>;
  readonly commands: Pick<MemberCommands, 'proposeAll'>;
  readonly electionTimeoutUs: number;
}

/** Observations of one member that an alarm names. */
interface Attendance {
  /** Last log instance that the member was known to have; undefined if the member was silent. */
  readonly instance: number | undefined;
  /** Number of consecutive checks at which the member had not followed the log. */
  readonly missedCount: number;
  /** Number of consecutive checks at which the member had followed the log. */
  readonly followedCount: number;
}

/**
 * Leader task that ends the alarms of members that are dead, cut off, stuck or removed. An alarm protects the member that it names, and an
 * absent member cannot clear it. Invariant `absent-member-blocks-nothing`.
 *
 * - NOSPACE is cleared. A member that returns without space raises it again. The other members enforce their own quotas.
 * - CORRUPT is replaced by a mark. A marked member stops by itself. If it goes on following the log instead, it may serve its wrong
 *   state, so CORRUPT is raised again.
 * - An alarm that an operator raised stays, and so does a CORRUPT alarm that names no member.
 *
 * Differs from etcd, where every alarm stays until an operator clears it.
 */
export class AbsentMembers implements BackgroundTask {
  private attendance = new Map<bigint, Attendance>();
  /** Source of checks; undefined unless this member leads. */
  private ticker: Ticker | undefined;
  private proposing = false;

  constructor(
    private readonly ports: {
      readonly clock: Clock;
      readonly timers: Timers;
      readonly log: Log;
      readonly probes: Probes;
    },
    private readonly options: AbsentMembersOptions,
  ) {}

  lead(): void {
    this.resign();
    this.ticker = new Ticker(this.ports, { busyUs: this.options.electionTimeoutUs }, () => this.check());
    this.ticker.wake();
  }

  applied(): void {
    this.ticker?.wake();
  }

  resign(): void {
    this.ticker?.stop();
    this.ticker = undefined;
    this.attendance.clear();
  }

  /** Returns whether any alarm needs further checks. */
  private check(): boolean {
    const alarms = this.options.alarms.stored.filter(
      ({ automatic, member, type }) => automatic && (member !== 0n || type !== 'corrupt'),
    );
    this.attendance = new Map(alarms.map(({ member }) => [member, this.observe(member)]));
    if (!this.proposing) this.propose(alarms);
    return alarms.length > 0;
  }

  private propose(alarms: readonly Alarm[]): void {
    const changes = alarms.flatMap((alarm) => this.changesFor(alarm));
    if (changes.length === 0) return;
    this.proposing = true;
    // All changes share one log instance, so the mark of a corrupt member is never lost between two of them.
    void this.options.commands.proposeAll(changes).then(() => (this.proposing = false));
  }

  /** Notes whether a member has followed the log since the last check. Heartbeats alone do not show that it could clear its alarm. */
  private observe(member: bigint): Attendance {
    const before = this.attendance.get(member);
    const progress = this.options.members.progressOf(member);
    const follows = progress !== undefined && (progress.hasAll || progress.instance > (before?.instance ?? Infinity));
    return {
      instance: progress?.instance,
      missedCount: follows ? 0 : (before?.missedCount ?? 0) + 1,
      followedCount: follows ? (before?.followedCount ?? 0) + 1 : 0,
    };
  }

  private changesFor(alarm: Alarm): AlarmChange[] {
    const { log, probes } = this.ports;
    const fields = { member: alarm.member.toString(16), alarm: alarm.type };
    if (!this.options.members.includes(alarm.member)) {
      log.info('clearing the alarm of a removed member', fields);
      probes.sometimes('alarm-of-removed-member-cleared');
      return [change('clear', alarm)];
    }
    const { missedCount = 0, followedCount = 0 } = this.attendance.get(alarm.member) ?? {};
    if (isSuspended(alarm)) {
      if (followedCount < STOPS_WITHIN_ELECTIONS) return [];
      log.warn('the member whose state differs does not stop; raising the CORRUPT alarm', { member: fields.member });
      return [change('raise', { ...alarm, type: 'corrupt' }), change('clear', alarm)];
    }
    if (missedCount < ABSENT_AFTER_ELECTIONS) return [];
    log.warn('ending the alarm of an absent member; the other members accept writes again', fields);
    probes.sometimes('alarm-of-absent-member-ended');
    return [...(alarm.type === 'corrupt' ? [change('raise', suspended(alarm.member))] : []), change('clear', alarm)];
  }
}

function change(action: AlarmChange['action'], alarm: Alarm): AlarmChange {
  return { kind: 'alarm', action, ...alarm };
}
