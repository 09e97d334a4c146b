import { compareBallots, type Ballot, type Instance, type ReplicaId } from './ballot';
import { NO_ANSWERS, type Answers, type Members } from './members';
import type { Message, ReleasedLeases, Value, Vote } from './messages';
import { DISK_PATIENCE, type ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import { RetryTimer, type RetryAction } from './retry-timer';

type PromisePage = Extract<Message, { kind: 'promise' }>;

/** Time that phase 1 may take, as a multiple of the candidate's own sync. A member may have to finish another sync first. */
const SYNCS_OF_AN_ELECTION = 4;

/** Result of phase 1: the chosen instances that the new leader must fetch, and the values that it must propose again. */
export interface PhaseOneResult {
  /**
   * Highest instance delivered by any member of the phase 1 quorum. The log is chosen up to here, so the new leader proposes only later
   * instances.
   */
  readonly floor: Instance;
  /** Member that has all chosen values up to instance `floor`, according to its phase 1 promise. The new leader can fetch them from it. */
  readonly floorHolder: ReplicaId;
  /** Values that the new leader must re-propose: the highest-ballot vote for each instance (P2c). */
  readonly carried: ReadonlyMap<Instance, Value>;
  /** Last instance for which phase 1 found a vote or a chosen value. In later instances, the new leader can propose any value. */
  readonly lastFound: Instance;
}

/** Paginated Paxos promise whose pages have not all arrived yet. */
interface PartialPromise {
  /** Last instance delivered by the replica that sent this promise. */
  readonly chosenThrough: Instance;
  readonly pages: (readonly Vote[] | undefined)[];
  pageCount: number | undefined;
}

/**
 * Phase 1 of Paxos for one ballot, covering `firstInstance` and all later instances.
 * Source: Lamport, "Paxos Made Simple", §2.2 phase 1, and §3: one prepare message covers infinitely many instances.
 * Differs from the paper: a promise is paginated, and omits the votes for delivered instances.
 *
 * The new leader never proposes values for truncated instances (invariant `truncated-is-never-empty`):
 * - A replica truncates only instances that it has delivered.
 * - Each promise reports its sender's last delivered instance.
 * - The new leader proposes only above the highest reported instance.
 *
 * The ballot is durable before the prepare message is sent (invariant `round-never-reused`).
 */
export class PhaseOne {
  readonly kind = 'preparing';
  private readonly partial = new Map<ReplicaId, PartialPromise>();
  private readonly complete = new Map<ReplicaId, { chosenThrough: Instance; votes: readonly Vote[] }>();
  private promises: Answers = NO_ANSWERS;
  private readonly retryTimer: RetryTimer;
  private ticks = 0;
  /** Number of ticks for which this candidate has waited for its own promise, and so for its disk. */
  private diskTicks = 0;

  constructor(
    readonly ballot: Ballot,
    private readonly firstInstance: Instance,
    private readonly members: Members,
    private readonly limits: ReplicaLimits,
    private readonly outbox: Outbox,
    /** Leader leases that the previous leader released when it transferred leadership to this replica. */
    private readonly released?: ReleasedLeases,
  ) {
    this.retryTimer = new RetryTimer(limits);
    this.send();
  }

  /**
   * Handles one page of a paginated promise message.
   * @returns the phase 1 result, or `undefined` until a majority has promised
   */
  promise(from: ReplicaId, page: PromisePage): PhaseOneResult | undefined {
    if (this.complete.has(from)) return undefined;
    const votes = this.assemble(from, page);
    if (votes === undefined) return undefined;
    this.complete.set(from, { chosenThrough: page.chosenThrough, votes });
    this.promises = this.members.with(this.promises, from);
    return this.members.isQuorum(this.promises) ? this.result() : undefined;
  }

  tick(): RetryAction {
    this.ticks++;
    if (!this.complete.has(this.members.self)) this.diskTicks++;
    // The other disks may be as slow as this one, and begin only when it has finished. The timeout starts after that.
    if (this.ticks <= Math.min(SYNCS_OF_AN_ELECTION * this.diskTicks, DISK_PATIENCE * this.limits.electionTicks))
      this.retryTimer.recordProgress();
    const action = this.retryTimer.tick();
    if (action === 'resend') this.send();
    return action;
  }

  private send(): void {
    for (const to of this.members.voterIds) {
      if (this.members.answered(this.promises, to)) continue;
      this.outbox.send(to, {
        kind: 'prepare',
        ballot: this.ballot,
        firstInstance: this.firstInstance,
        ...(this.released === undefined ? {} : { released: this.released }),
      });
    }
  }

  /**
   * Collects one page of a member's paginated Paxos promise.
   * @returns all votes in the promise, or `undefined` while pages are missing
   */
  private assemble(from: ReplicaId, { chosenThrough, page, last, votes }: PromisePage): readonly Vote[] | undefined {
    let promise = this.partial.get(from);
    if (promise?.chosenThrough !== chosenThrough) {
      this.partial.set(from, (promise = { chosenThrough, pages: [], pageCount: undefined }));
    }
    if (promise.pages[page] === undefined) this.retryTimer.recordProgress();
    promise.pages[page] = votes;
    if (last) promise.pageCount = page + 1;
    if (promise.pageCount === undefined) return undefined;
    for (let index = 0; index < promise.pageCount; index++) if (promise.pages[index] === undefined) return undefined;
    return promise.pages.flatMap((each) => each ?? []);
  }

  private result(): PhaseOneResult {
    let floor = 0;
    let floorHolder = this.members.self;
    for (const [from, { chosenThrough }] of this.complete) {
      if (chosenThrough > floor) [floor, floorHolder] = [chosenThrough, from];
    }
    const highest = new Map<Instance, Vote>();
    let lastFound = floor;
    for (const { votes } of this.complete.values()) {
      for (const vote of votes) {
        if (vote.instance <= floor) continue; // Already chosen; the leader fetches it if it is missing here.
        lastFound = Math.max(lastFound, vote.instance);
        const other = highest.get(vote.instance);
        // P2c: take the value of the vote with the highest ballot. No other value can have been chosen.
        if (other === undefined || compareBallots(vote.ballot, other.ballot) > 0) highest.set(vote.instance, vote);
      }
    }
    const carried = new Map([...highest].map(([instance, { value }]) => [instance, value]));
    return { floor, floorHolder, carried, lastFound };
  }
}
