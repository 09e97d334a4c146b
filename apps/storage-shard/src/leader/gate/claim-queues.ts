import type { Claimant } from '@synod/messages';
import { type Cancel, type Clock, type Probes, ServiceTime, SynodError, type Timers } from '@synod/runtime';
import { covers, type Key, type Timestamp } from '@synod/two-phase-commit';

/** Key, or range of keys from `key` up to `end`, that has a queue. */
export interface Subject {
  readonly key: Key;
  readonly end?: Key | undefined;
}

/** Request for a grant. */
export interface Bid extends Claimant {
  /** Whether the grant can be shared with other writers that do not read. */
  readonly shared: boolean;
  readonly waitUs: number;
  readonly leaseUs: number;
  /** Time at which the bidder gives up its transaction. */
  readonly deadlineUs?: number;
}

/** Place in a queue, first as a waiter and then as a holder. */
interface Ticket {
  readonly queue: Queue;
  readonly bid: Bid;
  readonly answer: (granted: boolean) => void;
  /** Timer of the wait, and then of the lease. */
  cancelTimer?: Cancel;
}

interface Queue extends Subject {
  readonly name: string;
  /** One exclusive holder, or any number of shared holders. */
  readonly holders: Set<Ticket>;
  /** Waiters for an exclusive grant, oldest transaction first. */
  readonly exclusive: Ticket[];
  readonly shared: Set<Ticket>;
  readonly grantTime: ServiceTime;
  grantStartUs: number;
}

/** Maximum number of holders and waiters at one shard. Their keys then take at most 16 MiB. */
const TICKETS_MAX = 8_192;
/** Number of released transactions that a shard remembers. */
const ENDED_MAX = 1_024;

/**
 * Queues of the transactions and writes that claim contended keys. Exclusive grants go by age. Between two exclusive grants, all
 * waiting writers share one grant, so neither kind starves the other. Every wait and every grant has a time limit.
 * Source: Brandenburg & Anderson, "Reader-Writer Synchronization for Shared-Memory Multiprocessor Real-Time Systems", ECRTS 2009
 * (phase-fair locks).
 */
export class ClaimQueues {
  private readonly queues = new Map<string, Queue>();
  private readonly ranges = new Set<Queue>();
  private readonly tickets = new Map<Timestamp, Set<Ticket>>();
  /** Last released attempt of recent transactions. A late copy of a request would otherwise get a grant that nobody ends. */
  private readonly ended = new Map<Timestamp, number>();
  private count = 0;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly probes: Probes },
    /** Maximum length of a queue. Each waiter is a request in progress, and the holder's commit needs room too. */
    private readonly waitersMax: number,
  ) {}

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /** Returns the claimed key or range that keeps a writer of this age away from a key. By default, the writer is the youngest. */
  obstacle(key: Key, priority?: Timestamp): Subject | undefined {
    const blocks = (queue: Queue): boolean => {
      const [holder] = queue.holders;
      return holder?.bid.shared === false && (priority === undefined || holder.bid.priority < priority);
    };
    // Ranges come first, as in the order in which transactions take their claims.
    for (const range of this.ranges) if (contains(range, key) && blocks(range)) return range;
    const queue = this.queues.get(key);
    return queue !== undefined && blocks(queue) ? queue : undefined;
  }

  /** Reports whether a transaction that is older than `priority` has a grant of a key, even a shared one. By default, any age counts. */
  isHeld(key: Key, priority?: Timestamp): boolean {
    for (const { bid } of this.queues.get(key)?.holders ?? [])
      if (priority === undefined || bid.priority < priority) return true;
    return false;
  }

  /**
   * Waits for a grant. A repeat by the holder does not renew the lease.
   * @returns false if the time is over, or if the bid was released meanwhile
   * @throws {SynodError} `overloaded`; `conflict` if the attempt has ended
   */
  acquire(subject: Subject, bid: Bid): Promise<boolean> {
    const name = nameOf(subject);
    if (bid.attempt > 0) {
      if (bid.attempt <= (this.ended.get(bid.priority) ?? 0)) throw attemptEnded(bid);
      const own = this.tickets.get(bid.priority) ?? [];
      const earlier = [...own].find((ticket) => ticket.queue.name === name && ticket.bid.owner === bid.owner);
      if (earlier !== undefined) {
        if (earlier.bid.attempt > bid.attempt) throw attemptEnded(bid);
        const isRepeat = earlier.bid.attempt === bid.attempt;
        if (isRepeat && earlier.queue.holders.has(earlier)) return Promise.resolve(bid.shared || !earlier.bid.shared);
        // The answer to the earlier request, or the release of the earlier attempt, is lost or late.
        this.remove(earlier);
      }
    }
    const known = this.queues.get(name);
    if (this.count >= TICKETS_MAX || (known && known.exclusive.length + known.shared.size >= this.waitersMax))
      throw new SynodError('overloaded', 'too many transactions wait for keys of this shard; back off');
    const queue = known ?? {
      name,
      key: subject.key,
      end: subject.end,
      holders: new Set(),
      exclusive: [],
      shared: new Set(),
      grantTime: new ServiceTime(),
      grantStartUs: this.ports.clock.monotonicUs(),
    };
    this.queues.set(name, queue);
    if (queue.end !== undefined) this.ranges.add(queue);
    return new Promise((answer) => this.enter({ queue, bid, answer }));
  }

  /** Ends the grants and waits of a transaction's attempts up to the given one. `matches` restricts the bids. */
  release({ priority, attempt }: Claimant, matches: (bid: Bid) => boolean = () => true): void {
    for (const ticket of this.tickets.get(priority) ?? []) {
      if (ticket.bid.attempt > attempt || !matches(ticket.bid)) continue;
      this.ended.set(priority, attempt);
      this.remove(ticket);
    }
    for (const oldest of this.ended.keys()) {
      if (this.ended.size <= ENDED_MAX) break;
      this.ended.delete(oldest);
    }
  }

  /** Ends all grants and waits. */
  clear(): void {
    for (const tickets of this.tickets.values()) {
      for (const { cancelTimer, answer } of tickets) {
        cancelTimer?.();
        answer(false);
      }
    }
    for (const all of [this.tickets, this.queues, this.ranges]) all.clear();
    this.count = 0;
  }

  private enter(ticket: Ticket): void {
    const { queue, bid } = ticket;
    this.tickets.set(bid.priority, (this.tickets.get(bid.priority) ?? new Set<Ticket>()).add(ticket));
    this.count++;
    const [holder] = queue.holders;
    if (holder === undefined || (holder.bid.shared && bid.shared && queue.exclusive.length === 0))
      return this.grant(ticket);
    if (bid.waitUs <= 0) return this.remove(ticket);
    this.ports.probes.sometimes('claim-waited');
    const { exclusive } = queue;
    if (bid.shared) queue.shared.add(ticket);
    else exclusive.splice(exclusive.findLastIndex((other) => other.bid.priority <= bid.priority) + 1, 0, ticket);
    ticket.cancelTimer = this.ports.timers.after(bid.waitUs, () => this.remove(ticket));
  }

  private grant(ticket: Ticket): void {
    ticket.cancelTimer?.();
    ticket.queue.holders.add(ticket);
    ticket.cancelTimer = this.ports.timers.after(ticket.bid.leaseUs, () => {
      this.ports.probes.sometimes('claim-expired');
      this.remove(ticket);
    });
    ticket.answer(true);
  }

  private remove(ticket: Ticket): void {
    const { queue, bid } = ticket;
    ticket.cancelTimer?.();
    ticket.answer(false);
    const own = this.tickets.get(bid.priority);
    own?.delete(ticket);
    if (own?.size === 0) this.tickets.delete(bid.priority);
    this.count--;
    if (queue.holders.delete(ticket)) {
      if (queue.holders.size === 0) this.handOver(queue, bid);
    } else if (!queue.shared.delete(ticket) && queue.exclusive.includes(ticket)) {
      queue.exclusive.splice(queue.exclusive.indexOf(ticket), 1);
    }
  }

  private handOver(queue: Queue, last: Bid): void {
    const next = last.shared || queue.shared.size === 0 ? this.takeExclusive(queue) : undefined;
    for (const ticket of next === undefined ? queue.shared : [next]) {
      queue.shared.delete(ticket);
      this.grant(ticket);
    }
    if (queue.holders.size > 0) return;
    this.queues.delete(queue.name);
    this.ranges.delete(queue);
  }

  /** Removes the oldest waiter that still has the time for a grant. In an overload, the very oldest is always about to give up. */
  private takeExclusive(queue: Queue): Ticket | undefined {
    const { exclusive, grantTime } = queue;
    const nowUs = this.ports.clock.monotonicUs();
    grantTime.record(nowUs - queue.grantStartUs);
    queue.grantStartUs = nowUs;
    const index = exclusive.findIndex(
      ({ bid: { deadlineUs = Infinity } }) => !grantTime.isTooLate({ deadlineUs, timeoutUs: Infinity }, nowUs),
    );
    return exclusive.splice(Math.max(0, index), 1)[0];
  }
}

export function contains({ key: start, end }: Subject, key: Key): boolean {
  return end === undefined ? key === start : covers({ start, end }, key);
}

/** Returns the name of a subject's queue. Keys are Latin-1, so no key contains the separator. */
function nameOf({ key, end }: Subject): string {
  return end === undefined ? key : `${key}\u0100${end}`;
}

function attemptEnded({ attempt }: Bid): SynodError {
  return new SynodError('conflict', `attempt ${attempt} of this transaction has ended, and can claim nothing`);
}
