import { type Call, waitFor, type WaitPorts } from '@synod/runtime';

/** Share of its time limit that a bid may expect to wait in the cluster. A longer queue would not make the lock change hands sooner. */
const WAIT_SHARE = 1 / 4;
/** Time that a bid must have to spare after its expected wait, in order to take a place at once. Its turn is then worth its writes. */
const SPARE_US = 2_000_000;
/** Multiple of the expected wait that a bid must have left. */
const MARGIN = 2;
/**
 * Part of its time limit that a bid needs for each earlier place whose write is still under way. Otherwise a burst would bury a slow cluster
 * in writes before the client has learned the pace of the lock.
 */
const UNSEEN_PLACE_US = 1_000_000;

/**
 * Decides when a client's bids with a time limit take their places in the queue of one lock. A place costs two writes even if its bid
 * gives up, so a bid waits in the process until its turn is near.
 *
 * One bid always has a place. The client therefore keeps its share of the lock, and keeps seeing the queue. The wait is only an estimate,
 * so no bid fails before its deadline. Later bids pass a bid that has too little time left.
 */
export class BidAdmission {
  /** Number of admitted bids that have neither won nor failed. */
  private admittedCount = 0;
  /** Admitted bids whose places the queue does not show yet. */
  private readonly unseen = new Set<Call>();
  /** Bids that wait in the process, oldest first, each with the function that wakes it. */
  private readonly waiting = new Map<Call, () => void>();
  /**
   * Whether a bid has had too little time left since `waiting` was last empty. The client then keeps a single place. All clients see the
   * same room in the queue, so together they would overfill it again and again.
   */
  private isOverloaded = false;

  constructor(
    private readonly ports: WaitPorts,
    /** Returns the probable wait of a new place. */
    private readonly expectedWaitUs: (unseenCount: number) => number,
    /** Called when no bid is left that could still win. */
    private readonly emptied: () => void,
  ) {}

  /**
   * Admits a bid. Returns a promise only if the bid must wait.
   * @throws the errors of `waitFor`
   */
  enter(call: Call): Promise<void> | undefined {
    if (this.waiting.size === 0) this.isOverloaded = false;
    const hasRoom = this.hasRoom(call, this.expectedWaitUs(this.unseen.size));
    if (hasRoom && this.waiting.size === 0) {
      this.admit(call);
      return undefined;
    }
    const admitted = this.wait(call);
    if (hasRoom) this.admitHopeful();
    return admitted;
  }

  /** Records that the place of a bid has appeared in the queue. */
  recordPlace(call: Call): void {
    if (this.unseen.delete(call)) this.admitHopeful();
  }

  /** Records that an admitted bid has won or failed. */
  leave(call: Call): void {
    this.admittedCount--;
    this.unseen.delete(call);
    this.admitHopeful();
    if (this.admittedCount === 0) this.admitLatest();
    if (this.admittedCount === 0) this.emptied();
  }

  private async wait(call: Call): Promise<void> {
    const turn = new Promise<void>((wake) => this.waiting.set(call, wake));
    try {
      await waitFor(this.ports, call, turn, 'earlier calls');
    } catch (error) {
      if (!this.waiting.delete(call)) this.leave(call);
      throw error;
    }
  }

  private hasRoom(call: Call, waitUs: number): boolean {
    const { timeoutUs } = call;
    if (this.admittedCount === 0) return true;
    if (this.isOverloaded || this.unseen.size * UNSEEN_PLACE_US >= timeoutUs) return false;
    return waitUs <= WAIT_SHARE * timeoutUs || this.hasTimeToSpare(call, waitUs);
  }

  private hasTimeToSpare({ deadlineUs }: Call, waitUs: number): boolean {
    return deadlineUs - this.ports.clock.monotonicUs() >= waitUs + SPARE_US;
  }

  /** Admits the bids that will probably win, oldest first. */
  private admitHopeful(): void {
    const nowUs = this.ports.clock.monotonicUs();
    let waitUs = this.expectedWaitUs(this.unseen.size);
    for (const call of this.waiting.keys()) {
      if (call.deadlineUs - nowUs <= MARGIN * waitUs && !this.hasTimeToSpare(call, waitUs)) {
        this.isOverloaded = true;
        continue;
      }
      if (!this.hasRoom(call, waitUs)) return;
      this.admit(call);
      waitUs = this.expectedWaitUs(this.unseen.size);
    }
  }

  /** Admits the bid that has the most time left. */
  private admitLatest(): void {
    const nowUs = this.ports.clock.monotonicUs();
    let best: Call | undefined;
    for (const call of this.waiting.keys()) if (call.deadlineUs > (best?.deadlineUs ?? nowUs)) best = call;
    if (best !== undefined) this.admit(best);
  }

  private admit(call: Call): void {
    this.admittedCount++;
    this.unseen.add(call);
    this.waiting.get(call)?.();
    this.waiting.delete(call);
  }
}
