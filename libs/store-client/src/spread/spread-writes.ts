// A conditional write whose keys lie on several shards commits in two phases, without reading anything.
//
//   1. batch    collects the concurrent writes of a client, and ends each call at its own deadline   shard-batcher.ts
//   2. group    joins those that share no key                                                        write-group.ts
//   3. commit   sends their checks as live checks, under a timestamp that the client already has     begin-timestamps.ts
//   4. sort     after an abort, refuses the members that have caused it, and sends the others again
//
// A refusal says nothing about the rows. The caller then runs a transaction, which finds the reason.
import { type ConditionalWrite, type Footprint, mutationBytes } from '@synod/messages';
import { packed } from '@synod/records';
import { type Batch, type DirectClient, divide, MUTATE_TIMEOUT_US, ShardBatcher } from '@synod/routing';
import { type Call, callWithin, orWithin, SynodError } from '@synod/runtime';
import { passesLiveCheck, type ShardId, type TxnHandle } from '@synod/two-phase-commit';
import type { AttemptOutcome } from '../transactions/committer';
import { newHandle } from '../transactions/handle';
import { OutcomeUnknownError } from '../transactions/outcome-unknown-error';
import type { SharedParts } from '../transactions/parts';
import { AnsweringShards } from './answering-shards';
import { BeginTimestamps } from './begin-timestamps';
import { ComingWrites } from './coming-writes';
import { WriteGroup } from './write-group';

interface Parts extends Pick<SharedParts, 'ports' | 'router' | 'timestamps' | 'committer' | 'holds' | 'user'> {
  readonly direct: Pick<DirectClient, 'get'>;
}

interface Member {
  readonly write: ConditionalWrite;
  /** Shards of its keys. */
  readonly shards: readonly ShardId[];
  /** Client for which a node writes. A group is charged as a whole, so it has one origin. */
  readonly origin: string;
  /** Transaction of its group, unless that has aborted. */
  txn: TxnHandle | undefined;
  /** Number of its groups that have aborted. */
  aborts: number;
}

type Result = 'written' | 'refused';

const ABORTS_MAX = 3;
/** Time for which a group holds up the next, beyond its round trips. It may be waiting for a lock, or for a shard without a leader. */
const LATE_AFTER_US = 100_000;
const COMMIT_ROUND_TRIPS = 8;
/** Time limit for finding the failed checks of a group. */
const SORT_US = 1_000_000;

/** Commits conditional writes across shards, in groups. */
export class SpreadWrites {
  private readonly batcher: ShardBatcher<Member, Result>;
  private readonly beginnings: BeginTimestamps;
  private readonly answering: AnsweringShards;
  private readonly coming: ComingWrites;

  constructor(private readonly parts: Parts) {
    const { ports, router, timestamps } = parts;
    this.beginnings = new BeginTimestamps(ports.clock, timestamps, router.routing.store);
    this.answering = new AnsweringShards(ports.clock);
    this.coming = new ComingWrites(ports.timers, router.roundTripUs);
    this.batcher = new ShardBatcher<Member, Result>(ports, router, {
      send: (batch) => this.send(batch),
      queueOf: ({ shards, origin }) =>
        `${this.answering.includes(shards) ? 'common' : shards.join()}${origin && ` ${origin}`}`,
      waitForMore: () => this.coming.arrival(),
      receiver: 'the transaction coordinator',
      lateAfterUs: () => this.lateAfterUs,
    });
  }

  private get lateAfterUs(): number {
    return LATE_AFTER_US + COMMIT_ROUND_TRIPS * this.parts.router.roundTripUs();
  }

  /** Announces a read that may lead to a write across shards. */
  announce(read: Promise<unknown>): void {
    const { routing } = this.parts.router;
    if (routing.cluster !== undefined && routing.map.hasSplits) this.coming.add(read);
  }

  /**
   * Commits a write that `DirectClient.mutate` has found to be `spread`.
   * @returns `refused` if the write has had no effect
   * @throws {SynodError} `outcome-unknown` if the write may have taken effect; any other error kind means that it had no effect
   */
  async commit(write: ConditionalWrite, call: Call): Promise<Result> {
    const { ports, router } = this.parts;
    const shards = [...divide(router.routing.map, { reads: write.checks, ranges: [], writes: write.writes }).keys()];
    const member: Member = { write, shards, origin: call.origin ?? '', txn: undefined, aborts: 0 };
    try {
      return await this.batcher.run(
        write.key,
        member,
        mutationBytes(write),
        orWithin(call, ports.clock, MUTATE_TIMEOUT_US),
      );
    } catch (error) {
      const isUnknown = error instanceof SynodError && error.kind === 'outcome-unknown';
      throw isUnknown && member.txn !== undefined ? new OutcomeUnknownError(member.txn, 1, error) : error;
    }
  }

  private async send(batch: Batch<Member>): Promise<(Result | 'again')[]> {
    const group = new WriteGroup();
    // A write that competes with a member leaves a gap.
    const members: (Member | undefined)[] = [];
    for (const member of batch.operations) {
      if (!group.hasRoomFor(member.write)) break;
      members.push(group.add(member.write) ? member : undefined);
    }
    const footprint = group.footprint();
    const joined = members.filter((member) => member !== undefined);
    const shards = new Set(joined.flatMap((member) => member.shards));
    // The trust must end before the next group overtakes this one.
    this.answering.asked(shards, 0.9 * this.lateAfterUs);
    const ended = await this.commitGroup(joined, footprint, batch);
    if (ended?.outcome.state === 'committed') {
      this.answering.answered(shards);
      return members.map((member) => (member ? 'written' : 'refused'));
    }
    batch.delivery.inDoubt = false;
    for (const member of joined) member.txn = undefined;
    if (ended?.key === undefined || members.length === 1) return members.map(() => 'refused');
    const causes = (await this.failedChecks(footprint, batch.call)).add(packed(ended.key));
    return members.map((member) =>
      member && !touches(member.write, causes) && ++member.aborts < ABORTS_MAX ? 'again' : 'refused',
    );
  }

  /** Returns undefined if the commit was rejected for a reason that may concern only some members, such as a missing right. */
  private async commitGroup(
    members: readonly Member[],
    footprint: Footprint,
    { call, delivery }: Batch<Member>,
  ): Promise<AttemptOutcome | undefined> {
    const { committer, holds } = this.parts;
    const beginTs = await this.beginnings.next(call);
    const txn = await newHandle(this.parts, { writes: footprint.writes, beginTs }, call);
    for (const member of members) member.txn = txn;
    // The hold keeps the decision record until the outcome is known.
    const hold = holds.hold(beginTs);
    try {
      return await committer.commit({ txn, attempt: 1, priority: beginTs }, footprint, call, delivery);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'unavailable' || error.kind === 'overloaded') throw error;
      if (error.kind !== 'outcome-unknown') return undefined;
      // Invariant `unknown-is-never-reported-as-aborted`: a refused member would be written a second time.
      return await committer.outcome(txn, 1, call).catch((failure: unknown) => {
        throw failure instanceof SynodError ? error : failure;
      });
    } finally {
      hold.release();
    }
  }

  /** Returns the keys whose checks fail now, or that cannot be read. An abort names only one, and a repeated import has many. */
  private async failedChecks({ reads }: Footprint, { origin }: Call): Promise<Set<string>> {
    const { direct, ports } = this.parts;
    const call = callWithin(ports.clock, SORT_US, undefined, origin);
    const found = await Promise.allSettled(
      reads.map(({ key }) => direct.get(key, call).then(({ value, version }) => (value === undefined ? 0n : version))),
    );
    const failed = reads.filter(
      ({ version }, at) => found[at]?.status !== 'fulfilled' || !passesLiveCheck(version, found[at].value),
    );
    return new Set(failed.map(({ key }) => packed(key)));
  }
}

function touches({ checks, writes }: ConditionalWrite, keys: ReadonlySet<string>): boolean {
  return [...checks, ...writes].some(({ key }) => keys.has(packed(key)));
}
