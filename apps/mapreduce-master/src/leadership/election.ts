import {
  type Coordination,
  jobKeys,
  jobTokensPrefix,
  leaderCodec,
  type LeaderRecord,
  prefixRange,
  RangeMirror,
} from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { ConsensusJournal } from '../journal/consensus-journal';
import { deposed, epochIs, FencedWriter } from '../journal/fenced-writer';
import type { Ports } from '../ports';
import { either, pause, RETRY_US, sharedController } from '../waiting';
import { LeaderLease } from './lease';
import type { Candidate } from './term';

/** Time in which a leader must answer again after its stream has broken. The port of a dead process refuses at once. */
const SECOND_LOOK_US = 200_000;
/** Time without a stream to the leader after which a standby stops forwarding calls. A new leader needs a moment to read the journal. */
const UNREACHABLE_US = 1_000_000;
/** Time without a stream to the leader after which a standby takes over, although the leader renews its lease. */
const CHALLENGE_US = 10_000_000;
/** Time limit for giving up the lease when the master stops. */
const FAREWELL_US = 500_000;

/** Reason why a standby has stopped following the leader. `not-opened` is one failed try, and `unreachable` a long run of them. */
type StreamEnd = 'not-opened' | 'unreachable' | 'broken' | 'lacks-workers';

export interface ElectionPorts extends Ports {
  readonly coordination: Coordination;
  /** Opens a stream to another master. The stream yields that master's epoch, and stays open while that master leads. */
  readonly followLeader: (
    address: string,
    signal: AbortSignal,
  ) => AsyncIterable<{ readonly epoch: string; readonly lacksWorkers?: boolean }>;
}

/**
 * Elects the leading master. Safety depends only on the epoch number, so an unnecessary takeover only costs time.
 *
 * A standby takes over if the leader's lease expires, or if an established stream to the leader breaks and cannot be opened again.
 *
 * A leader can also keep its lease and yet be of no use, so a standby takes over in two more cases (invariant `a-useful-master-leads`):
 * - No stream to the leader opens, so clients may not reach the leader either. This rule does not apply to a master that was deposed
 *   while its lease lasted, and has reached no leader since. Otherwise, two masters that cannot reach each other would depose each other
 *   forever.
 * - The leader has jobs and no worker, and the standby has a worker.
 */
export class Election {
  private readonly mirror: RangeMirror;
  private readonly stopping = new AbortController();
  /** Controller that is aborted when the election's keys next change in the coordination store. */
  private unchanged = new AbortController();
  /** Latest term that this master has won. */
  private won = { epoch: 0, term: new AbortController() };
  private readonly lease: LeaderLease;
  /** Revision at which this master has won its latest term; 0 if it has reached another leader since. */
  private wonAtRevision = 0n;
  /** Start of the failed tries to open a stream to the leader of an epoch. */
  private unreached: { readonly epoch: number; readonly sinceUs: number } | undefined;

  constructor(
    private readonly ports: ElectionPorts,
    private readonly self: LeaderRecord,
    private readonly candidate: Candidate,
  ) {
    this.lease = new LeaderLease(ports);
    this.mirror = new RangeMirror(ports, prefixRange(jobKeys.election));
    this.mirror.onChange(() => {
      if (this.epoch > this.won.epoch) this.won.term.abort();
      this.unchanged.abort();
      this.unchanged = new AbortController();
    });
    this.run().catch(ports.fault);
  }

  /** Stops leading, so that a standby takes over at once. */
  async stop(): Promise<void> {
    for (const controller of [this.stopping, this.unchanged, this.won.term]) controller.abort();
    this.mirror.close();
    if (this.lease.id === undefined) return;
    const answered = new AbortController();
    const proceed = (): void => answered.abort();
    this.ports.coordination.revokeLease(this.lease.id).then(proceed, proceed);
    await pause(this.ports.timers, FAREWELL_US, answered.signal);
  }

  /** Latest leadership epoch, according to this master's local copy of the election keys. */
  private get epoch(): number {
    return Number(this.mirror.get(jobKeys.epoch)?.version ?? 0n);
  }

  /** Whether this master has led, and no lease has ended since. The end of a lease deletes the leader's key. */
  private get wasDeposedUnderLease(): boolean {
    const entry = this.mirror.get(jobKeys.leader);
    return entry !== undefined && entry.createRevision <= this.wonAtRevision;
  }

  private async run(): Promise<void> {
    while (!this.stopping.signal.aborted) {
      const { epoch, unchanged } = this;
      try {
        const current = this.mirror.ready && epoch >= this.won.epoch;
        if (current && (await this.leaderIsGone(epoch, unchanged.signal))) await this.takeOver(epoch + 1);
      } catch (error) {
        if (!(error instanceof SynodError) || error.kind === 'corrupt') throw error;
        if (!this.stopping.signal.aborted) this.ports.log.warn('this master cannot lead', { error: error.message });
      }
      await pause(this.ports.timers, RETRY_US, unchanged.signal);
    }
  }

  /** Monitors the master that leads in `epoch`. Returns true if that master is gone and this master should take over. */
  private async leaderIsGone(epoch: number, changed: AbortSignal): Promise<boolean> {
    const entry = this.mirror.get(jobKeys.leader);
    const leader = entry && leaderCodec.decode(entry);
    // Only one process can hold a data folder, so an earlier leader with this master's folder has stopped.
    if (leader === undefined || leader.incarnation === this.self.incarnation) return true;
    this.candidate.follow(leader.address === this.self.address ? undefined : leader.address);
    const end = await this.follow(leader, epoch, changed);
    if (changed.aborted || end === 'not-opened') return false;
    return end === 'broken' ? (await this.failsToAnswer(leader, epoch, changed)) && !changed.aborted : true;
  }

  /** Opens a stream to the leader, and returns why the stream has ended. Timers judge a silent leader, because a connect may hang. */
  private async follow(leader: LeaderRecord, epoch: number, changed: AbortSignal): Promise<StreamEnd> {
    const { clock, timers } = this.ports;
    if (this.unreached?.epoch !== epoch) this.unreached = { epoch, sinceUs: clock.monotonicUs() };
    const unreachedUs = clock.monotonicUs() - this.unreached.sinceUs;
    const challengeUs = this.wasDeposedUnderLease || leader.slow === true ? Infinity : CHALLENGE_US;
    if (unreachedUs >= challengeUs) return 'unreachable';
    if (unreachedUs >= UNREACHABLE_US) this.candidate.leaderBecame('unreachable');
    const late = new AbortController();
    const cancels = [
      timers.after(Math.max(0, UNREACHABLE_US - unreachedUs), () => this.candidate.leaderBecame('unreachable')),
      timers.after(challengeUs - unreachedUs, () => late.abort()),
    ];
    const { signal, unlink } = either(changed, late.signal);
    let end: StreamEnd = 'not-opened';
    try {
      for await (const answer of this.ports.followLeader(leader.address, signal)) {
        if (Number(answer.epoch) !== epoch) continue;
        end = 'broken';
        for (const cancel of cancels.splice(0)) cancel();
        this.unreached = undefined;
        this.wonAtRevision = 0n;
        this.candidate.leaderBecame('reachable');
        if (answer.lacksWorkers === true && this.candidate.hasWorkers) return 'lacks-workers';
      }
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    } finally {
      for (const cancel of cancels) cancel();
      unlink();
    }
    return end;
  }

  /** Asks a leader again whose stream has broken. A missed ping also breaks the stream, after a pause of either master. */
  private async failsToAnswer(leader: LeaderRecord, epoch: number, changed: AbortSignal): Promise<boolean> {
    const late = new AbortController();
    // A slow leader has until its lease ends.
    const cancel = this.ports.timers.after(leader.slow === true ? Infinity : SECOND_LOOK_US, () => late.abort());
    const { signal, unlink } = either(changed, late.signal);
    try {
      for await (const answer of this.ports.followLeader(leader.address, signal)) return Number(answer.epoch) !== epoch;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    } finally {
      cancel();
      unlink();
    }
    return true;
  }

  /**
   * Tries to begin a new epoch, and then leads until the term ends. Gives up if another master begins the epoch first, or if the leader
   * announces itself again.
   */
  private async takeOver(epoch: number): Promise<void> {
    const seen = this.mirror.get(jobKeys.leader)?.modRevision ?? 0n;
    this.candidate.follow(undefined);
    // A single stall lengthens no lease. A master adapts only when it takes the lead back from another.
    const announcement = await this.announcement(epoch > this.won.epoch + 1 ? 'adapted' : 'usual');
    if (this.stopping.signal.aborted) return;
    const term = sharedController();
    try {
      // The lease runs from its grant, and the transaction may be slow.
      const kept = this.keepLease(term.signal);
      const { succeeded, ranges, revision } = await this.ports.coordination.transaction({
        compare: [epochIs(epoch - 1), { key: jobKeys.leader, target: 'mod-revision', equals: seen }],
        success: [
          { kind: 'range', key: jobKeys.sequence },
          { kind: 'put', key: jobKeys.epoch, value: Buffer.alloc(0) },
          announcement,
        ],
        failure: [],
      });
      if (!succeeded || this.stopping.signal.aborted || this.epoch > epoch) return;
      this.won = { epoch, term };
      this.wonAtRevision = revision;
      const sequence = ranges[0]?.[0]?.version ?? 0n;
      const writer = new FencedWriter(this.ports, epoch, sequence, term, this.lease);
      await Promise.all([this.openTerm(writer, term.signal), this.holdLease(epoch, kept, term.signal)]);
    } finally {
      term.abort();
    }
  }

  private async openTerm(writer: FencedWriter, ended: AbortSignal): Promise<void> {
    const { coordination } = this.ports;
    const { epoch } = writer;
    const confirm = async (): Promise<void> => {
      if ((await coordination.range(jobKeys.epoch)).entries[0]?.version !== BigInt(epoch)) throw deposed();
    };
    const journal = new ConsensusJournal(coordination, writer);
    // If a later leader has written between two pages, neither the entries nor a sign of corruption can be trusted.
    const [entries, tokenKeys] = await Promise.all([journal.load(), this.readTokenKeys()]).finally(confirm);
    if (!ended.aborted) this.candidate.lead({ epoch, journal, writer, tokenKeys, ended, confirm }, entries);
  }

  private async readTokenKeys(): Promise<Buffer[]> {
    const { key, rangeEnd } = prefixRange(jobTokensPrefix());
    const { entries } = await this.ports.coordination.range(key, rangeEnd);
    return entries.map((entry) => entry.key);
  }

  /**
   * Keeps a lease until the term ends, and replaces the lease when needed.
   * @param kept renewal of the present lease
   * @throws {SynodError} if the coordination store is unreachable
   */
  private async holdLease(epoch: number, kept: Promise<void>, ended: AbortSignal): Promise<void> {
    for (await kept; !ended.aborted; await kept) {
      const announcement = await this.announcement(this.lease.isLong ? 'adapted' : 'usual');
      if (ended.aborted) return;
      kept = this.keepLease(ended);
      const request = { compare: [epochIs(epoch)], success: [announcement], failure: [] };
      if (!(await this.ports.coordination.transaction(request)).succeeded) return;
    }
  }

  /** Starts to renew the lease. The caller may await the result later, or never. */
  private keepLease(ended: AbortSignal): Promise<void> {
    const kept = this.lease.keep(ended);
    kept.catch(() => undefined);
    return kept;
  }

  /** Returns the operation that names this master as the leader, under a new lease. */
  private async announcement(length: 'usual' | 'adapted') {
    const lease = await this.lease.grant(length);
    const { isLong, lengthUs } = this.lease;
    if (isLong) this.ports.log.warn('this master has been slow, and takes a long lease', { leaseMs: lengthUs / 1_000 });
    const value = leaderCodec.encode({ ...this.self, ...(isLong && { slow: true }) });
    return { kind: 'put', key: jobKeys.leader, value, lease } as const;
  }
}
