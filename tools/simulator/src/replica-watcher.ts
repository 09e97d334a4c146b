import { crc32 } from 'node:zlib';
import { invariant } from '@synod/invariant';
import {
  type Ballot,
  changeIn,
  compareBallots,
  type Delivery,
  type Envelope,
  NO_BALLOT,
  type ReplicaRecord,
  fencingBallotOf,
  type Vote,
} from '@synod/paxos';
import type { GroupMember, Member, RecoveredState, ReplicaStep, ReplicationObserver } from '@synod/groups';
import { type ClusterFacts, ToleranceCheck } from './tolerance-check';

/** Paxos promises and votes that a replica has sent. The replica must still have them after a crash. */
interface Vouched {
  promised: Ballot;
  readonly votes: Map<number, Ballot>;
}

/** Listener through which an additional checker observes the logs of the Paxos groups. */
export interface LogListener {
  /** Observes each input of a replica, with its effects. */
  stepped?(group: string, by: Member, step: ReplicaStep): void;
  /** Observes a vote after the voter has synced it to disk. */
  voted(group: string, by: Member, vote: Pick<Vote, 'instance' | 'ballot'>): void;
  /** Observes each log entry once, when the first replica applies the entry. */
  chosen(group: string, by: Member, delivery: Delivery): void;
}

/**
 * Observes all replicas of all nodes, and checks these invariants:
 *
 * - `one-command-per-instance`: all replicas apply the same command at each log position, even across restarts.
 * - `deposed-values-change-nothing`: a deposed leader's commands have no effect. A log entry is ignored if an earlier entry has a higher
 *   fencing ballot.
 * - `acked-is-durable`: after a restart, a node still has all promises and votes that it sent, except votes truncated from the log.
 * - `truncated-is-applied`: after a crash, the store contains everything that was truncated from the log.
 * - `tolerance-never-drops`: see `ToleranceCheck`.
 */
export class ReplicaWatcher implements ReplicationObserver {
  private readonly canonical = new Map<string, number>();
  private readonly sent = new Map<string, Vouched>();
  private readonly leaders = new Map<string, string>();
  /** Highest ballot of any applied value, by group. */
  private readonly terms = new Map<string, Ballot>();
  private readonly tolerance: ToleranceCheck;
  leaderChanges = 0;
  /** Number of campaigns for a new ballot, by group. */
  readonly campaigns = new Map<string, number>();
  listener: LogListener | undefined;

  constructor(facts: ClusterFacts = { isDestroyed: () => false, mayShrink: () => false }) {
    this.tolerance = new ToleranceCheck(facts);
  }

  vouched(group: string, from: Member, { message }: Envelope): void {
    const sent = this.sentBy(group, from);
    switch (message.kind) {
      case 'promise':
        sent.promised = higher(sent.promised, message.ballot);
        return;
      case 'prepare':
        sent.promised = higher(sent.promised, message.ballot);
        this.noteLeader(group, message.ballot);
        return;
      case 'accepted':
        this.listener?.voted(group, from, message);
        sent.promised = higher(sent.promised, message.ballot);
        sent.votes.set(message.instance, higher(sent.votes.get(message.instance) ?? NO_BALLOT, message.ballot));
        return;
      default:
    }
  }

  stepped(group: string, by: Member, step: ReplicaStep): void {
    this.listener?.stepped?.(group, by, step);
  }

  applied(group: string, by: Member, delivery: Delivery): void {
    const { instance, value, commands } = delivery;
    let digest = commands.length;
    for (const command of value) digest = crc32(command, (digest + command.length + 1) >>> 0);
    const place = `${group}/${instance}`;
    const known = this.canonical.get(place);
    if (known === undefined) {
      this.canonical.set(place, digest);
      this.appliedFirst(group, delivery);
      const configuration = changeIn<GroupMember>(value);
      if (configuration !== undefined) this.tolerance.chosen(group, configuration);
      this.listener?.chosen(group, by, delivery);
    } else invariant(known === digest, 'one-command-per-instance', () => `${place} differs on ${by.nodeId}`);
  }

  /** Checks that commands from a deposed leader have no effect. Runs once per log entry, when the first replica applies it. */
  private appliedFirst(group: string, { instance, value, commands }: Delivery): void {
    const stamp = fencingBallotOf(value);
    if (stamp === undefined) return;
    const term = this.terms.get(group) ?? NO_BALLOT;
    const deposed = compareBallots(stamp, term) < 0;
    invariant(!deposed || commands.length === 0, 'deposed-values-change-nothing', () => `${group}/${instance}`);
    if (!deposed) this.terms.set(group, stamp);
  }

  recovered(group: string, by: Member, records: readonly ReplicaRecord[], rebuilt: RecoveredState): void {
    const { promised, appliedThrough } = rebuilt;
    this.tolerance.started(group, rebuilt.configuration);
    const beginsBehind = Math.max(rebuilt.truncatedThrough, rebuilt.snapshotThrough);
    const sent = this.sentBy(group, by);
    const votes = new Map<number, Ballot>();
    for (const record of records) {
      if (record.kind === 'voted' || record.kind === 'copied-vote')
        votes.set(record.instance, higher(votes.get(record.instance) ?? NO_BALLOT, record.ballot));
    }
    const where = (): string => `${group} on ${by.nodeId}`;
    invariant(compareBallots(promised, sent.promised) >= 0, 'acked-is-durable', () => `${where()} lost a promise`);
    invariant(
      rebuilt.truncatedThrough <= appliedThrough,
      'truncated-is-applied',
      () =>
        `the log of ${where()} begins after ${rebuilt.truncatedThrough}, but the store has applied only ${appliedThrough}`,
    );
    for (const [instance, ballot] of sent.votes) {
      if (instance <= beginsBehind) continue;
      const found = votes.get(instance) ?? NO_BALLOT;
      invariant(
        compareBallots(found, ballot) >= 0,
        'acked-is-durable',
        () => `${where()} lost its vote for instance ${instance}`,
      );
    }
  }

  installed(group: string, by: Member, appliedThrough: number): void {
    const known = this.canonical.has(`${group}/${appliedThrough}`);
    invariant(
      known,
      'snapshot-is-of-its-index',
      () => `${group} on ${by.nodeId}: no replica applied ${appliedThrough}`,
    );
  }

  private sentBy(group: string, { replicaId }: Member): Vouched {
    const key = `${group}/${replicaId}`;
    let sent = this.sent.get(key);
    if (sent === undefined) this.sent.set(key, (sent = { promised: NO_BALLOT, votes: new Map() }));
    return sent;
  }

  private noteLeader(group: string, ballot: Ballot): void {
    const name = `${ballot.round}.${ballot.replica}`;
    if (this.leaders.get(group) === name) return;
    if (this.leaders.has(group)) this.leaderChanges++;
    this.leaders.set(group, name);
    this.campaigns.set(group, (this.campaigns.get(group) ?? 0) + 1);
  }
}

function higher(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}
