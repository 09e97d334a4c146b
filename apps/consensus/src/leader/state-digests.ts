import type { Group, NodeId, Position } from '@synod/groups';
import type { Confirmation } from '@synod/metadata';
import type { Instance } from '@synod/paxos';
import type { Cancel, Log, Timers } from '@synod/runtime';
import { compareDigests } from '@synod/membership';
import type { BackgroundTask } from '../background-task';
import type { CorruptionAlarm } from '../alarms/corruption-alarm';
import type { Membership } from '../membership/membership';
import { encodeCommand } from '../state/command-codec';
import type { ApplyResult } from '../state/results';
import type { VerifiedPosition } from './verified-position';

/** Maximum number of records to hash in one step of the corruption check. */
const STEP_ENTRIES = 500;
/** Pause between steps of the state hash check. At this rate, hashing a million keys takes about seven minutes. */
const STEP_PAUSE_US = 100_000;
const FIRST_PASS_US = 10_000_000;
/** Maximum number of state-hash comparisons in progress on the leader. */
const OPEN_MAX = 64;
/** Default pause between two corruption checks of the entire replicated state. */
export const DIGEST_PERIOD_US = 600_000_000;

/** Position in a report that only says that the member has installed a snapshot. */
export const COPY_NOTICE: Position = { instance: 0, index: 0 };
const START = Buffer.alloc(0);

/** A member's hash of one part of its state, computed at a given log position. */
export interface StateReport {
  readonly nodeId: NodeId;
  readonly position: Position;
  readonly hash: bigint;
  readonly snapshotThrough: Instance;
}

/** Reports for one log position, by node. `member` is the etcd member id that the node had when it reported. */
type Comparison = Map<NodeId, StateReport & { readonly member: bigint }>;

/** One check of the whole state. */
interface Pass {
  /** Last instance before the first step. */
  readonly after: Instance;
  /** Steps for which not all members have reported the same hash yet. */
  readonly unverified: Set<Comparison>;
  hasCopy: boolean;
  isProposed: boolean;
}

export interface StateDigestsOptions {
  readonly nodeId: NodeId;
  readonly group: Pick<Group<ApplyResult>, 'propose' | 'status'>;
  readonly periodUs: number;
  /** Time for which `confirm` waits for the other members. */
  readonly electionTimeoutUs: number;
  readonly members: Pick<Membership, 'numberOf'>;
  readonly alarm: Pick<CorruptionAlarm, 'raise'>;
  readonly verified: VerifiedPosition;
}

/**
 * Detects corruption by comparing the members' states continuously. The leader appends check commands to the log. For each command, every
 * member hashes the same part of its state and reports the hash to the leader. The leader raises an alarm for each member whose hash
 * differs from the majority's. Invariant `replicas-are-equal`.
 *
 * Invariant `a-copy-is-no-witness`: a member that has installed a snapshot has no vote until a full check has found all members equal.
 */
export class StateDigests implements BackgroundTask {
  private readonly open = new Map<string, Comparison>();
  /** Callbacks of `confirm`, which run after each report. */
  private readonly waiters = new Set<() => void>();
  /** Latest pass, for as long as it may still verify the copies. */
  private pass: Pass | undefined;
  private cancelStep: Cancel | undefined;
  /** Counter that rises when the steps in progress must end. */
  private run = 0;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    private readonly options: StateDigestsOptions,
  ) {}

  lead(): void {
    this.resign();
    this.startSoon();
  }

  resign(): void {
    this.endSteps();
    this.open.clear();
  }

  /** Records the hash that a member reports, and compares the members' hashes. */
  report(report: StateReport): void {
    const { nodeId, position } = report;
    if (position.instance === COPY_NOTICE.instance) return this.startSoon();
    const comparison = this.comparisonAt(position);
    comparison.set(nodeId, { ...report, member: this.options.members.numberOf(nodeId) });
    this.judge(comparison, comparison.size >= this.memberCount ? 'final' : 'early');
    this.verify(comparison);
    for (const waiter of this.waiters) waiter();
  }

  /**
   * Compares some records with those of the other members at once, before the leader acts on them.
   * @param rows keys of the records, without the group's prefix
   */
  async confirm(rows: readonly Buffer[]): Promise<Confirmation> {
    if (this.memberCount === 1) return 'confirmed';
    const outcomes = await Promise.all(rows.map((row) => this.confirmRow(row)));
    return (['differs', 'unknown'] as const).find((outcome) => outcomes.includes(outcome)) ?? 'confirmed';
  }

  private get memberCount(): number {
    return this.options.group.status().members.length;
  }

  private async confirmRow(row: Buffer): Promise<Confirmation> {
    const { comparison } = (await this.check(row, 1)) ?? {};
    if (comparison === undefined) return 'unknown';
    const equalCount = (): number => {
      const digests = [...comparison.values()];
      const own = digests.find(({ nodeId }) => nodeId === this.options.nodeId);
      return digests.filter(({ hash }) => hash === own?.hash).length;
    };
    return new Promise((resolve) => {
      const finish = (outcome: Confirmation): void => {
        cancel();
        this.waiters.delete(waiter);
        resolve(outcome);
      };
      const waiter = (): void => {
        if (equalCount() > this.memberCount / 2) finish('confirmed');
      };
      const cancel = this.ports.timers.after(this.options.electionTimeoutUs, () =>
        finish(isUniform(comparison) ? 'unknown' : 'differs'),
      );
      this.waiters.add(waiter);
      waiter();
    });
  }

  /** Lets all members hash the records from `start` on. Returns undefined if the outcome is unknown, or this member cannot read them. */
  private async check(
    start: Buffer,
    entries: number,
  ): Promise<{ readonly comparison: Comparison; readonly next: Buffer | undefined } | undefined> {
    const proposed = await this.options.group.propose(encodeCommand({ kind: 'check-state', start, entries }));
    if (proposed.kind !== 'applied' || proposed.result.kind !== 'state-checked') return undefined;
    const { position, next } = proposed.result;
    return position && { comparison: this.comparisonAt(position), next };
  }

  private comparisonAt({ instance, index }: Position): Comparison {
    const place = `${instance}/${index}`;
    const comparison: Comparison = this.open.get(place) ?? new Map<NodeId, never>();
    this.open.set(place, comparison);
    this.closeOldest(OPEN_MAX);
    return comparison;
  }

  /** Ends the oldest comparisons without waiting for the missing hashes, until at most `openMax` remain. */
  private closeOldest(openMax: number): void {
    for (const [place, comparison] of this.open) {
      if (this.open.size <= openMax) return;
      this.open.delete(place);
      if (this.pass?.unverified.has(comparison) === true) this.pass = undefined;
      this.judge(comparison, 'final');
    }
  }

  /** Raises an alarm for each outvoted member. A final comparison without a majority raises an alarm that names no member. */
  private judge(comparison: Comparison, stage: 'early' | 'final'): void {
    if (isUniform(comparison)) return;
    const verifiedThrough = this.options.verified.read();
    const digests = [...comparison.values()].map((digest) => ({
      ...digest,
      isCopy: digest.snapshotThrough > verifiedThrough,
    }));
    const verdict = compareDigests(digests, this.memberCount);
    if (verdict.kind !== 'outvoted' && stage === 'early') return;
    for (const wrong of verdict.kind === 'outvoted' ? verdict.odd : [{ nodeId: 'unknown', member: 0n }]) {
      this.ports.log.error('the states of members differ', { ...digests[0]?.position, wrong: wrong.nodeId });
      void this.options.alarm.raise(wrong.member);
    }
  }

  /** Notes a step at which all members are equal. After the last such step of a pass, the copies get their votes. */
  private verify(comparison: Comparison): void {
    const { pass } = this;
    const { group, verified } = this.options;
    const isComplete = group.status().members.every(({ nodeId }) => comparison.has(nodeId));
    if (!isComplete || !isUniform(comparison) || pass?.unverified.delete(comparison) !== true) return;
    const verifiedThrough = verified.read();
    pass.hasCopy ||= [...comparison.values()].some(({ snapshotThrough }) => snapshotThrough > verifiedThrough);
    if (pass.isProposed && pass.unverified.size === 0 && pass.hasCopy) verified.write(pass.after);
  }

  private startSoon(): void {
    this.endSteps();
    this.later(FIRST_PASS_US, START);
  }

  private endSteps(): void {
    this.run++;
    this.cancelStep?.();
    this.cancelStep = this.pass = undefined;
  }

  private later(delayUs: number, start: Buffer): void {
    this.cancelStep = this.ports.timers.after(Math.min(delayUs, this.options.periodUs), () => void this.step(start));
  }

  private async step(start: Buffer): Promise<void> {
    const { run } = this;
    if (start === START) {
      // Members that have not reported all hashes of the previous pass are not running, so do not wait for them any longer.
      this.closeOldest(0);
      const after = this.options.group.status().appliedThrough;
      this.pass = { after, unverified: new Set(), hasCopy: false, isProposed: false };
    }
    const checked = await this.check(start, STEP_ENTRIES);
    if (this.run !== run) return;
    if (checked !== undefined && this.pass !== undefined) {
      this.pass.unverified.add(checked.comparison);
      this.pass.isProposed = checked.next === undefined;
      this.verify(checked.comparison);
    }
    if (checked?.next === undefined) this.later(Infinity, START);
    else this.later(STEP_PAUSE_US, checked.next);
  }
}

function isUniform(comparison: Comparison): boolean {
  return new Set([...comparison.values()].map(({ hash }) => hash)).size <= 1;
}
