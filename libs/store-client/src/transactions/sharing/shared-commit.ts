// Transactions of one client that wait for the same keys commit as one transaction:
//
//   1. prepare  claims the keys of all members, admits late ones, takes one snapshot, and reads the keys that they read last time
//   2. run      lets the members call their functions, oldest first. Each sees the writes of those before it.
//   3. commit   sends all reads and the last write of each key. The shards validate them as for any transaction.
//   4. end      gives each member its verdict
//
// Invariant `shared-results-follow-the-commit`: a member's result or error reaches its caller only after a commit that holds the writes of
// all members before it, and that has validated the member's reads. The order of the members is then their serial order.
import { invariant } from '@synod/invariant';
import type { Footprint } from '@synod/messages';
import { type Call, callWithin, isTooLarge, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { commitAttempt, SETTLE_US } from '../commit-attempt';
import { newHandle } from '../handle';
import { OutcomeUnknownError } from '../outcome-unknown-error';
import type { SharedParts } from '../parts';
import type { TransactionClaims } from '../transaction-claims';
import { JointFootprint, nameOf } from './joint-footprint';
import type { Member, Verdict } from './member';
import type { SharedSnapshot } from './member-transaction';

/** Time after which no further function begins. A function that still runs after twice this time is left behind. */
export const FUNCTIONS_US = 20_000;
/** Number of round trips that the functions have in addition, for keys that were not read ahead. */
const FUNCTIONS_ROUND_TRIPS = 16;
const READ_AHEAD_KEYS_MAX = 1_000;

const AGAIN: Verdict = { kind: 'again' };
const ALONE: Verdict = { kind: 'alone' };

/** Run of a member that counts if the commit succeeds. A function that has thrown has only reads. */
interface Share {
  readonly member: Member;
  readonly footprint: Footprint;
}

/** One attempt for several transactions. It has its own id, and lasts as long as any member waits for it. */
export class SharedCommit {
  /** Members of one party, oldest first. */
  private readonly members: Member[] = [];
  /** Member whose priority the claims and the commit have. */
  private readonly lender: Member;
  private readonly abandoned = new AbortController();
  private call!: Call;
  private readonly claims: TransactionClaims;
  private readonly verdicts = new Map<Member, Verdict>();
  private shares: Share[] = [];
  private committed: Footprint | undefined;

  /** @param further names of keys to claim that no member wants yet */
  constructor(
    private readonly parts: SharedParts,
    members: readonly Member[],
    further: readonly string[],
  ) {
    this.admit(members);
    this.lender = this.members[0] as Member;
    const all = members.map(({ candidate }) => candidate.claims);
    this.claims = this.lender.candidate.claims.joinedWith(all, further, this.call);
  }

  /**
   * Runs the four stages. Never rejects.
   * @param gatherLate returns the transactions that have arrived meanwhile, and need only the claimed keys
   */
  async run(gatherLate: (claimed: ReadonlySet<string>) => Member[]): Promise<void> {
    const { members, verdicts, claims } = this;
    let others = AGAIN;
    try {
      await claims.queue();
      // A member must see every write that ended before its call began, so none joins after the snapshot is requested.
      if (!this.abandoned.signal.aborted) this.admit(gatherLate(new Set(claims.exclusiveNames())));
      const snapshot = await this.takeSnapshot();
      await this.runMembers(snapshot);
      await this.commit(snapshot.readTs);
    } catch (error) {
      // Nothing was written. The cause may be one member's shard, counter or quota, so each finds out alone whether it is concerned.
      others = error instanceof SynodError ? ALONE : { kind: 'failed', error };
    }
    claims.release(this.committed);
    // The claims had the priority of the lender, and a shard refuses the attempts that it has released.
    this.lender.candidate.claims.attempt = claims.attempt;
    for (const member of members) member.end(verdicts.getOrInsert(member, others));
  }

  private admit(arrived: readonly Member[]): void {
    const { members, abandoned } = this;
    members.push(...arrived);
    members.sort((a, b) => Number(a.candidate.priority - b.candidate.priority));
    const limits = members.map(({ candidate }) => candidate.limit);
    this.call = { ...limits.reduce((a, b) => (b.deadlineUs > a.deadlineUs ? b : a)), signal: abandoned.signal };
    for (const member of arrived)
      member.onLeave = () => {
        if (!this.verdicts.has(member) && members.every(({ hasLeft }) => hasLeft))
          abandoned.abort(new SynodError('unavailable', 'no transaction waits for the shared commit'));
      };
  }

  private async takeSnapshot(): Promise<Pick<SharedSnapshot, 'readTs' | 'values'>> {
    const { ports, timestamps, reader } = this.parts;
    const readTs = await timestamps.nextFor(this.call);
    const reads = this.members.flatMap(({ candidate }) => candidate.lastReads);
    const keys = [...new Map(reads.map(({ key }) => [nameOf(key), key])).values()].slice(0, READ_AHEAD_KEYS_MAX);
    const call = callWithin(ports.clock, this.claims.leaseUs, this.call.signal, this.call.origin);
    const found = await reader.read(keys, readTs, { call }).catch((error: unknown) => {
      if (!isTooLarge(error)) throw error;
      return [];
    });
    return { readTs, values: new Map(found.map((value, index) => [nameOf(keys[index] as Buffer), value])) };
  }

  private async runMembers(snapshot: Pick<SharedSnapshot, 'readTs' | 'values'>): Promise<void> {
    const { clock, timers } = this.parts.ports;
    const earlier = new JointFootprint();
    const openUs = FUNCTIONS_US + Math.ceil(FUNCTIONS_ROUND_TRIPS * this.parts.router.roundTripUs());
    const closesUs = clock.monotonicUs() + openUs;
    let running: Member | undefined;
    let isOver = false;
    // The function may await another member, or a transaction that waits for these claims. Leaving it behind also ends such a deadlock.
    const cancel = timers.after(2 * openUs, () => {
      isOver = true;
      running?.offer.resolve(undefined);
    });
    for (const member of this.members) {
      if (member.hasLeft) continue;
      running = member;
      member.snapshot.resolve({ ...snapshot, earlier, isFirst: this.shares.length === 0 });
      const footprint = await member.offer.promise;
      if (footprint !== undefined && earlier.add(footprint)) this.shares.push({ member, footprint });
      else this.verdicts.set(member, ALONE);
      if (isOver || !earlier.hasRoom || clock.monotonicUs() >= closesUs) break;
    }
    cancel();
  }

  private async commit(readTs: Timestamp): Promise<void> {
    const { parts, call, claims } = this;
    const footprint = this.joinShares();
    if (footprint.writes.length === 0) return this.decide({ kind: 'committed', ts: readTs, settled: 0 });
    const txn = await newHandle(parts, { writes: footprint.writes, beginTs: readTs }, call);
    if (this.shares.some(isWithdrawn)) return this.commit(readTs);

    const attempt = { txn, attempt: claims.attempt, priority: this.lender.candidate.priority };
    for (const share of this.shares) if (hasWrites(share)) share.member.sentIn = attempt;
    let settled = 0;
    const settling = (): Call => {
      settled++;
      return { ...call, deadlineUs: Math.max(call.deadlineUs, parts.ports.clock.monotonicUs() + SETTLE_US) };
    };
    try {
      const ended = await commitAttempt(parts, attempt, footprint, call, { settling });
      if (ended.outcome.state === 'aborted') return this.decide(ended.conflict ? { kind: 'conflict', ended } : ALONE);
      invariant(ended.outcome.attempt === attempt.attempt, 'one-attempt-commits', () => txn.id);
      this.committed = footprint;
      this.decide({ kind: 'committed', ts: ended.outcome.commitTs, txn, settled });
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) throw error;
      // A member without writes has had no effect in either case, and its result may rest on writes that never happened.
      const unknown = (): Verdict => ({
        kind: 'failed',
        error: new OutcomeUnknownError(txn, error.attempt, error.cause),
      });
      for (const share of this.shares) this.verdicts.set(share.member, hasWrites(share) ? unknown() : ALONE);
    }
  }

  /** Drops the writes of a member that has left, and all later runs, which may have read them. Returns the footprint of the rest. */
  private joinShares(): Footprint {
    const first = this.shares.findIndex(isWithdrawn);
    if (first >= 0) this.shares = this.shares.slice(0, first);
    const joint = new JointFootprint();
    for (const { footprint } of this.shares) joint.add(footprint);
    return joint.footprint();
  }

  private decide(verdict: Verdict): void {
    for (const { member } of this.shares) this.verdicts.set(member, verdict);
  }
}

function hasWrites({ footprint }: Share): boolean {
  return footprint.writes.length > 0;
}

function isWithdrawn(share: Share): boolean {
  const { hasLeft, candidate } = share.member;
  return hasWrites(share) && (hasLeft || candidate.limit.signal?.aborted === true);
}
