import { addsData, type Footprint, type RequestOf, commitBytesOf, type Write } from '@synod/messages';
import { divide, noSpace, type Routing } from '@synod/routing';
import { SynodError, type Call } from '@synod/runtime';
import type { AttemptOutcome } from '@synod/store-client';
import {
  beginTsOf,
  type DecisionRecord,
  outcomeOf,
  type Reply,
  type ShardId,
  type TxnAttempt,
  type TxnHandle,
} from '@synod/two-phase-commit';
import { checkCommit, checkOutcomeRequest } from './commit-check';
import { CommitDriver, type DriverPorts } from './commit-driver';
import type { CoordinatorOptions } from './options';
import { Shares } from './shares';

/** Most that the writes of one commit count for the scheduler. A few commits must not fill its lane, because they may wait for locks. */
export const SMALL_COMMIT_BYTES = 64 << 10;
/** Size of the writes of all larger commits in progress. */
const LARGE_COMMITS_BYTES_MAX = 16 << 20;

/** Time without a route to a shard's leader after which commits are refused. A leader that is down has been replaced by then. */
const LEADER_LOST_US = 4_000_000;

/** Runs the commits of this coordinator, and answers queries for the outcomes of transactions. */
export class Commits {
  private readonly drivers = new Map<string, CommitDriver>();
  private readonly large = new Shares(LARGE_COMMITS_BYTES_MAX, 'large commits in progress');
  private draining: (() => void) | undefined;

  constructor(
    private readonly ports: DriverPorts & { readonly routing: Routing },
    private readonly options: CoordinatorOptions,
  ) {}

  /** Number of commits in progress. */
  get size(): number {
    return this.drivers.size;
  }

  /**
   * Commits one attempt of a transaction. Repeated requests for the same attempt return the same outcome.
   * @throws {SynodError} `outcome-unknown` if the attempt may have committed; any other error if the attempt had no effect
   */
  async commit(attempt: TxnAttempt, footprint: Footprint, call?: Pick<Call, 'origin'>): Promise<AttemptOutcome> {
    const { routing } = this.ports;
    if (routing.mayBeNew(attempt.txn.anchor)) await routing.readMap();
    checkCommit({ attempt, ...footprint }, routing.shardCount);
    const driver =
      this.drivers.get(nameOf(attempt.txn, attempt.attempt)) ?? this.drive(attempt, footprint, call?.origin);
    const told = this.told(attempt, await driver.answer);
    if (told.outcome.state === 'aborted' && driver.rejection !== undefined) throw driver.rejection;
    return told.conflict && driver.conflictKey !== undefined ? { ...told, key: driver.conflictKey } : told;
  }

  /**
   * Returns the final outcome of a transaction attempt. If there is no decision yet, tries to abort the attempt, so that the outcome cannot
   * change later.
   * @throws {SynodError} `outcome-unknown`, `unavailable` or `overloaded` if the anchor shard did not answer; call again
   */
  async outcome(txn: TxnHandle, attempt: number): Promise<AttemptOutcome> {
    const { routing } = this.ports;
    if (routing.mayBeNew(txn.anchor)) await routing.readMap();
    checkOutcomeRequest(txn, attempt, routing.shardCount);
    // If this coordinator is still committing the attempt, wait for the result. Otherwise, this query would abort a healthy commit.
    const reply = await this.drivers.get(nameOf(txn, attempt))?.answer;
    if (reply?.kind === 'outcome') return reply;
    this.checkRoute(txn.anchor);
    const record = await this.askAnchor({ kind: 'status', shard: txn.anchor, txn });
    if (record.state !== 'none' && outcomeOf(attempt, record) !== 'undecided') return final(record);
    // Old data: releases up to 0.5.0 committed an id without a timestamp under another id, so a missing record proves nothing.
    if (beginTsOf(txn) === undefined)
      throw new SynodError('outcome-unknown', `transaction ${txn.id} has no record; read its keys to find out`);
    this.ports.probes.sometimes('outcome-decided-by-asking');
    const proposal = { state: 'aborted', attempt } as const;
    // Return the stored decision instead of the proposed abort, because the transaction may have committed in the meantime.
    const after = await this.askAnchor({ kind: 'decide', shard: txn.anchor, txn, proposal });
    if (after.state === 'none')
      throw new SynodError('outcome-unknown', `the anchor of ${txn.id} decided nothing; ask again`);
    return final(after);
  }

  /** Rejects new commits. Resolves when all commits in progress have ended, or after `atMostUs` microseconds. */
  drain(atMostUs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.ports.timers.after(atMostUs, resolve);
      this.draining = () => {
        if (this.drivers.size > 0) return;
        cancel();
        resolve();
      };
      this.draining();
    });
  }

  /** Stops all commits immediately, as a crash would. */
  stop(): void {
    for (const driver of this.drivers.values()) driver.abandon();
    this.drivers.clear();
  }

  private drive(attempt: TxnAttempt, footprint: Footprint, origin: string | undefined): CommitDriver {
    if (this.drivers.size >= this.options.commitsMax) {
      throw new SynodError('overloaded', `${this.options.commitsMax} commits are in progress; back off`);
    }
    if (this.draining !== undefined)
      throw new SynodError('unavailable', 'this coordinator is stopping; ask another one');
    const name = nameOf(attempt.txn, attempt.attempt);
    const work = divide(this.ports.routing.map, footprint);
    for (const [shard, { writes }] of work) this.checkSpace(shard, writes);
    if (this.ports.routing.routes.hasBrokenLinks) for (const shard of work.keys()) this.checkRoute(shard);
    const bytes = commitBytesOf(footprint);
    const leave = this.large.enter(undefined, bytes > SMALL_COMMIT_BYTES ? bytes : 0);
    const driver = new CommitDriver(this.ports, attempt, work, this.options, () => {
      leave();
      this.ended(name);
    });
    this.drivers.set(name, driver);
    driver.start(origin);
    return driver;
  }

  /**
   * Rejects writes that would add data to a shard without enough room. The shard would reject them too, but only after the other shards had
   * written their votes.
   */
  private checkSpace(shard: ShardId, writes: readonly Write[]): void {
    const fullNode = this.ports.routing.blockerOf(shard);
    if (fullNode !== undefined && writes.some(addsData)) throw noSpace(shard, fullNode);
  }

  /**
   * Invariant `cut-off-coordinator-refuses`: a coordinator without a route to a shard's leader starts no commit there, and asks for no
   * outcome. Either would only use up the client's time, and the client would come back to the same coordinator.
   */
  private checkRoute(shard: ShardId): void {
    const { routing } = this.ports;
    const leader = routing.find('storage-shard', routing.reportOf(shard)?.leader ?? '');
    if (leader === undefined || routing.routes.lostForUs(leader.address) < LEADER_LOST_US) return;
    routing.routes.suspect(leader.address);
    this.ports.probes.sometimes('cut-off-coordinator-refused');
    throw new SynodError(
      'unavailable',
      `this coordinator cannot reach ${leader.nodeId}, which leads shard ${shard}; ask another one`,
    );
  }

  private ended(name: string): void {
    this.drivers.delete(name);
    this.draining?.();
  }

  private told({ txn }: TxnAttempt, reply: Reply): AttemptOutcome {
    if (reply.kind === 'outcome') return reply;
    this.ports.probes.sometimes('commit-outcome-unknown');
    // Invariant `unknown-is-never-reported-as-aborted`: the transaction may have committed.
    throw new SynodError('outcome-unknown', `${reply.reason}; ask for the outcome of ${txn.id}@${txn.anchor}`);
  }

  private async askAnchor(request: RequestOf<'status' | 'decide'>): Promise<DecisionRecord> {
    const { shards, patience } = this.ports;
    return (await shards.send(request, { timeoutUs: this.options.phaseTwoUs + patience.extraUs })).record;
  }
}

function final(outcome: AttemptOutcome['outcome']): AttemptOutcome {
  const reason = outcome.state === 'aborted' ? 'it is decided that no attempt so far has committed or ever will' : '';
  return { outcome, conflict: false, reason };
}

function nameOf(txn: TxnHandle, attempt: number): string {
  return `${txn.id}@${txn.anchor}/${attempt}`;
}
