import type { Group, NodeId, Position } from '@synod/groups';
import type { Cancel, Log, Timers } from '@synod/runtime';
import { compareDigests } from '@synod/membership';
import type { BackgroundTask } from '../background-task';
import type { CorruptionAlarm } from '../alarms/corruption-alarm';
import type { Membership } from '../membership/membership';
import { encodeCommand } from '../state/command-codec';
import type { ApplyResult } from '../state/results';

/** Maximum number of records to hash in one step of the corruption check. */
const STEP_ENTRIES = 500;
/** Pause between steps of the state hash check. At this rate, hashing a million keys takes about seven minutes. */
const STEP_PAUSE_US = 100_000;
const FIRST_PASS_US = 10_000_000;
/** Maximum number of state-hash comparisons in progress on the leader. */
const OPEN_MAX = 64;
/** Default pause between two corruption checks of the entire replicated state. */
export const DIGEST_PERIOD_US = 600_000_000;

/** A member's hash of one part of its state, computed at a given log position. */
export interface StateReport {
  readonly nodeId: NodeId;
  readonly position: Position;
  readonly hash: bigint;
}

/** Hash of one part of the state, and the node that reported the hash. */
interface Found {
  readonly nodeId: NodeId;
  readonly member: bigint;
  readonly hash: bigint;
}

/** Result of comparing state hashes: the diverged member, or undefined if no hash has a majority. */
type Verdict = Found | undefined;

/**
 * Detects corruption by comparing the members' states continuously. The leader appends check commands to the log. For each command, every
 * member hashes the same part of its state and reports the hash to the leader. The leader raises an alarm for each member whose hash
 * differs from the majority's. Invariant `replicas-are-equal`.
 */
export class StateDigests implements BackgroundTask {
  private readonly open = new Map<string, Map<NodeId, Found>>();
  private cancelStep: Cancel | undefined;
  private leading = 0;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    private readonly group: Pick<Group<ApplyResult>, 'propose' | 'status'>,
    private readonly periodUs: number,
    private readonly members: Pick<Membership, 'numberOf'>,
    private readonly alarm: Pick<CorruptionAlarm, 'raise'>,
  ) {}

  lead(): void {
    this.resign();
    this.leading++;
    this.later(Math.min(FIRST_PASS_US, this.periodUs), START);
  }

  resign(): void {
    this.leading++;
    this.cancelStep?.();
    this.cancelStep = undefined;
    this.open.clear();
  }

  /** Records the hash that a member reports, and compares the members' hashes. */
  report({ nodeId, position, hash }: StateReport): void {
    const place = `${position.instance}/${position.index}`;
    let hashes = this.open.get(place);
    if (hashes === undefined) {
      this.open.set(place, (hashes = new Map<NodeId, Found>()));
      this.closeOldest(OPEN_MAX);
    }
    hashes.set(nodeId, { nodeId, member: this.members.numberOf(nodeId), hash });
    const verdicts = judge(hashes, this.group.status().members.length);
    for (const verdict of verdicts) this.reportDifference(place, verdict);
  }

  /**
   * Ends the oldest hash comparisons without waiting for the missing hashes, until at most `openMax` comparisons remain. Reports members
   * whose hashes differ.
   */
  private closeOldest(openMax: number): void {
    for (const [place, hashes] of this.open) {
      if (this.open.size <= openMax) return;
      this.open.delete(place);
      const { length } = this.group.status().members;
      for (const verdict of judge(hashes, length, true)) this.reportDifference(place, verdict);
    }
  }

  private reportDifference(place: string, wrong: Verdict): void {
    this.ports.log.error('the states of members differ', { place, wrong: wrong?.nodeId ?? 'unknown' });
    void this.alarm.raise(wrong?.member ?? 0n);
  }

  private later(delayUs: number, start: Buffer): void {
    const { leading } = this;
    this.cancelStep = this.ports.timers.after(delayUs, () => void this.step(start, leading));
  }

  private async step(start: Buffer, leading: number): Promise<void> {
    // A new pass begins. Members that have not reported all hashes of the previous pass are not running, so do not wait for them any
    // longer.
    if (start === START) this.closeOldest(0);
    const proposed = await this.group.propose(encodeCommand({ kind: 'check-state', start, entries: STEP_ENTRIES }));
    if (this.leading !== leading) return;
    // After the last part of the state, pause and then start again at the beginning. Do the same if the check failed or its outcome is
    // unknown.
    const next =
      proposed.kind === 'applied' && proposed.result.kind === 'state-checked' ? proposed.result.next : undefined;
    if (next === undefined) this.later(this.periodUs, START);
    else this.later(Math.min(STEP_PAUSE_US, this.periodUs), next);
  }
}

const START = Buffer.alloc(0);

/**
 * Returns the members whose hash differs from the majority's. Returns `[undefined]` if no hash has a majority and no more are expected.
 * @param members cluster size
 * @param final true if no more hashes will arrive
 */
function judge(hashes: ReadonlyMap<NodeId, Found>, members: number, final = false): Verdict[] {
  const verdict = compareDigests([...hashes.values()], members);
  if (verdict.kind === 'outvoted') return [...verdict.odd];
  return verdict.kind === 'no-majority' && (final || hashes.size >= members) ? [undefined] : [];
}
