import { ABANDONED, type Clock, onAbort } from '@synod/runtime';

/** Number of bids for one name that always enter the queue. It is small, because every member adds as many. */
const QUEUED_MIN = 2;
/** Number of waiting bids from which a connection may get fewer leases. */
const CROWD = 8;
/** Share of its remaining time that a bid from a crowd should spend in the queue. */
const TARGET_SHARE = 1 / 4;
/** Weight of a new sample in the average pace. */
const GAIN = 1 / 4;
/** Wait for one place from which a sample counts only if the one before was long too. */
const LONG_HOLD_MS = 1_000;
/** Grants that a connection with a crowd gets anyway: at once, and then in each second. A crowd behind one long hold is no flood. */
const FREE_GRANTS = { burst: 32, perSecond: 2 };
/** Time after a deferred bid or a refused grant during which a connection counts as flooding. */
const FLOOD_US = 2_000_000;

/** Call of `Lock` or `Campaign`. */
export interface Bid {
  /** Address of the connection. */
  readonly peer: string;
  /** Infinity if the call has no deadline. */
  readonly remainingMs: number;
  /** Signal that aborts at the deadline, and when the caller leaves. */
  readonly signal: AbortSignal;
}

interface Deferred {
  readonly bid: Bid;
  readonly timeoutMs: number;
  readonly admit: () => void;
}

/** Connection with waiting bids that have a deadline. */
interface Bidder {
  waiting: number;
  floodsUntilUs: number;
  /** Time at which all of its free grants are available again. */
  refilledAtUs: number;
}

/** Bids of this member for one name. */
class Contest {
  /** Number of bids in the lock queue. */
  queued = 0;
  /** Bids that have written nothing, oldest first. */
  readonly deferred: Deferred[] = [];
  /** Average wait for each of this member's bids in the queue. It includes the turns of the other members' bids between them. */
  private paceMs = 0;
  private latestSampleMs = 0;
  private wonAtMs = -Infinity;

  /** Records a bid's wait for each place in the queue. One long hold delays all bids behind it, but says nothing about the next holds. */
  record(waitMs: number, outcome: 'won' | 'lost', nowMs: number): void {
    const sampleMs = Math.min(waitMs, nowMs - this.wonAtMs);
    const paceMs = sampleMs < LONG_HOLD_MS ? sampleMs : Math.min(sampleMs, 2 * this.latestSampleMs);
    this.latestSampleMs = outcome === 'won' ? sampleMs : Math.max(sampleMs, this.latestSampleMs);
    if (outcome === 'won') this.wonAtMs = nowMs;
    // A bid that has lost shows only that the pace is no quicker.
    if (outcome === 'won' || paceMs > this.paceMs)
      this.paceMs += (this.paceMs === 0 ? 1 : GAIN) * (paceMs - this.paceMs);
  }

  /** Reports whether the lock can serve all bids, and one more, in order within a time limit. */
  servesAll(timeoutMs: number): boolean {
    const count = this.queued + this.deferred.length;
    return count < QUEUED_MIN || (count + 1) * this.paceMs <= timeoutMs;
  }

  /** Moves deferred bids into the queue: in order if the crowd is over, and otherwise the newest, which have the most time left. */
  admitDeferred(): void {
    if (this.servesAll(this.deferred.at(-1)?.timeoutMs ?? 0)) {
      for (const each of this.deferred.splice(0)) {
        if (this.winsWithin(each.bid.remainingMs)) each.admit();
        else this.deferred.push(each);
      }
    }
    for (let newest = this.deferred.at(-1); newest !== undefined; newest = this.deferred.at(-1)) {
      if (!this.winsWithin(TARGET_SHARE * newest.bid.remainingMs)) return;
      this.deferred.pop();
      newest.admit();
    }
  }

  /** One bid may always try, so that a wrong estimate cannot leave the lock idle. */
  private winsWithin(ms: number): boolean {
    return this.queued === 0 || (this.queued + 1) * this.paceMs <= ms;
  }
}

/**
 * Keeps bids that cannot win in time out of the lock queues. In a queue that only grows, every bid expires just before its turn, and has
 * cost two writes. Such a bid waits in memory instead, until the queue is short or its caller leaves. It is not refused, because the
 * estimate may be wrong, and most etcd clients do not retry.
 */
export class BidAdmission {
  private readonly contests = new Map<string, Contest>();
  private readonly bidders = new Map<string, Bidder>();
  /** Bidders without a waiting bid. A flood whose bids expire together must not get its free grants anew. */
  private readonly idle = new Map<string, Bidder>();

  constructor(private readonly clock: Clock) {}

  /**
   * Runs `compete`, which takes a place in the queue and waits for its turn, once the bid can win in time.
   * @param hasPlace reports whether the bid repeats one that is in the queue already
   * @throws {SynodError} `unavailable` if the caller has left before; the errors of the callbacks
   */
  async run<T>(name: Buffer, bid: Bid, hasPlace: () => Promise<boolean>, compete: () => Promise<T>): Promise<T> {
    if (bid.remainingMs === Infinity) return this.contend(name, bid, hasPlace, compete);
    const bidder = this.bidders.get(bid.peer) ?? { waiting: 0, floodsUntilUs: 0, refilledAtUs: 0 };
    this.bidders.set(bid.peer, bidder);
    this.idle.delete(bid.peer);
    bidder.waiting++;
    try {
      return await this.contend(name, bid, hasPlace, compete);
    } finally {
      if (--bidder.waiting === 0) this.idle.set(bid.peer, bidder);
      this.forgetIdleBidders();
    }
  }

  private async contend<T>(
    name: Buffer,
    bid: Bid,
    hasPlace: () => Promise<boolean>,
    compete: () => Promise<T>,
  ): Promise<T> {
    const id = name.toString('latin1');
    const mustWait = this.contests.get(id)?.servesAll(bid.remainingMs) === false && !(await hasPlace());
    if (bid.signal.aborted) throw ABANDONED;
    const contest = this.contests.get(id) ?? new Contest();
    this.contests.set(id, contest);
    const position = mustWait ? await this.wait(contest, bid) : ++contest.queued;
    const startUs = this.clock.monotonicUs();
    let outcome: 'won' | 'lost' = 'lost';
    try {
      const result = await compete();
      outcome = 'won';
      return result;
    } finally {
      const nowUs = this.clock.monotonicUs();
      contest.record((nowUs - startUs) / 1_000 / position, outcome, nowUs / 1_000);
      contest.queued--;
      contest.admitDeferred();
      if (contest.queued === 0) this.contests.delete(id);
    }
  }

  /**
   * Counts a request for a lease, and reports whether to refuse it. Many clients take a lease for each bid. Its grant and its revocation are
   * two writes even if the bid is deferred, and they delay the handovers of the lock.
   */
  refusesGrant(peer: string): boolean {
    const bidder = this.bidders.get(peer);
    if (bidder === undefined || bidder.waiting < CROWD) return false;
    const nowUs = this.clock.monotonicUs();
    const grantUs = 1_000_000 / FREE_GRANTS.perSecond;
    const refilledAtUs = Math.max(nowUs, bidder.refilledAtUs) + grantUs;
    if (refilledAtUs <= nowUs + FREE_GRANTS.burst * grantUs) {
      bidder.refilledAtUs = refilledAtUs;
      return false;
    }
    if (nowUs >= bidder.floodsUntilUs) return false;
    bidder.floodsUntilUs = nowUs + FLOOD_US;
    return true;
  }

  private forgetIdleBidders(): void {
    for (const [peer, { floodsUntilUs }] of this.idle) {
      if (this.clock.monotonicUs() < floodsUntilUs) return;
      this.idle.delete(peer);
      this.bidders.delete(peer);
    }
  }

  private wait(contest: Contest, bid: Bid): Promise<number> {
    const bidder = this.bidders.get(bid.peer);
    if (bidder !== undefined) bidder.floodsUntilUs = this.clock.monotonicUs() + FLOOD_US;
    return defer(contest, bid);
  }
}

/** Waits until a bid is admitted. Returns its position among this member's bids in the queue, counted from 1. */
function defer(contest: Contest, bid: Bid): Promise<number> {
  return new Promise((resolve, reject) => {
    const stopListening = onAbort(bid.signal, () => {
      contest.deferred.splice(contest.deferred.indexOf(deferred), 1);
      reject(ABANDONED);
    });
    const admit = (): void => {
      stopListening();
      resolve(++contest.queued);
    };
    const deferred: Deferred = { bid, timeoutMs: bid.remainingMs, admit };
    contest.deferred.push(deferred);
    contest.admitDeferred();
  });
}
