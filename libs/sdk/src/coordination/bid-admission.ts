import { type Call, waitFor, type WaitPorts } from '@synod/runtime';

/**
 * Number of places in the queue of one lock that a client's bids with a time limit can have. The holder's place does not count. With more
 * places, the first bids of a flood from several clients would time out in the cluster.
 */
export const PLACES_MAX = 3;

/**
 * Decides when a client's bids with a time limit take their places in the queue of one lock. A place costs two writes even if its bid
 * gives up. So only `PLACES_MAX` bids take a place at once, and further bids wait in the process. These take their places one at a time,
 * whenever the client has no other place. The client therefore keeps its share of the lock. No bid fails before its deadline.
 *
 * The oldest waiting bid goes first. In a flood, that bid would always be about to time out, and no bid would win. So after the oldest bid
 * has timed out, the next place goes to the bid that has the most time left.
 */
export class BidAdmission {
  /** Number of admitted bids that have neither won nor failed. */
  private admittedCount = 0;
  /** Bids that wait in the process, oldest first, each with the function that wakes it. */
  private readonly waiting = new Map<Call, () => void>();
  /** Waiting bid that gets the next place: the oldest one, or the one with the latest deadline. */
  private next: 'oldest' | 'latest' = 'oldest';

  /** @param emptied called when no bid is left that could still win */
  constructor(
    private readonly ports: WaitPorts,
    private readonly emptied: () => void,
  ) {}

  /**
   * Admits a bid. Returns a promise only if the bid must wait.
   * @throws the errors of `waitFor`
   */
  enter(call: Call): Promise<void> | undefined {
    if (this.waiting.size > 0 || this.admittedCount >= PLACES_MAX) return this.wait(call);
    this.admit(call);
    return undefined;
  }

  /** Records that an admitted bid has won or failed. If it was the last one, admits a waiting bid. */
  leave(call: Call, outcome: 'won' | 'failed'): void {
    if (outcome === 'failed') this.noteFailure(call);
    this.admittedCount--;
    if (this.admittedCount > 0) return;
    const chosen = this.choose();
    if (chosen === undefined) this.emptied();
    else this.admit(chosen);
  }

  private async wait(call: Call): Promise<void> {
    const turn = new Promise<void>((wake) => this.waiting.set(call, wake));
    try {
      await waitFor(this.ports, call, turn, 'earlier calls');
    } catch (error) {
      // A later bid that times out first only had a shorter limit, which is no sign of a flood.
      const [oldest] = this.waiting.keys();
      if (call === oldest) this.noteFailure(call);
      const wasAdmitted = !this.waiting.delete(call);
      if (wasAdmitted) this.leave(call, 'failed');
      throw error;
    }
  }

  private noteFailure({ signal }: Call): void {
    if (signal?.aborted !== true) this.next = 'latest';
  }

  /** Returns the waiting bid that gets the next place; undefined if none has time left. */
  private choose(): Call | undefined {
    const nowUs = this.ports.clock.monotonicUs();
    let latest: Call | undefined;
    for (const call of this.waiting.keys()) {
      if (call.deadlineUs <= nowUs) continue;
      if (this.next === 'oldest') return call;
      if (latest === undefined || call.deadlineUs > latest.deadlineUs) latest = call;
    }
    return latest;
  }

  private admit(call: Call): void {
    this.admittedCount++;
    this.next = 'oldest';
    this.waiting.get(call)?.();
    this.waiting.delete(call);
  }
}
