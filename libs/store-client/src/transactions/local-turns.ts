import { type Call, type Cancel, waitFor, type WaitPorts } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

interface Waiter<Member> {
  /** Keys of the turn. It grows by those of the waiters that it gathers. */
  keys: readonly string[];
  /** Absent if the transaction shares no turn. */
  readonly member: Member | undefined;
  readonly priority: Timestamp;
  readonly leaseUs: number;
  readonly begin: () => void;
  /** Timer of the lease; undefined until the turn begins. */
  cancelLease?: Cancel;
}

/** Number of the oldest waiters that may begin. It bounds the work after each turn. */
const CANDIDATES_MAX = 64;

/**
 * Lets the transactions of one client claim their keys only when no other of them uses any. A transaction that waits at the shards holds
 * its first keys meanwhile, so that hardly two would run at once. Here it holds nothing until it gets all.
 * Source: Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems", 1987, §3.5 (conservative locking).
 *
 * Younger transactions overtake, but never at a key of the oldest waiter, so nobody starves. Turns affect speed only.
 */
export class LocalTurns<Member = unknown> {
  private readonly used = new Set<string>();
  private readonly running = new Set<Waiter<Member>>();
  /** Waiters, oldest first. */
  private readonly waiting: Waiter<Member>[] = [];

  constructor(private readonly ports: WaitPorts) {}

  get waitingCount(): number {
    return this.waiting.length;
  }

  /**
   * Waits for a turn at all keys.
   * @param leaseUs time after which the turn ends by itself
   * @param member name of the waiter for `gather`
   * @returns function that ends the turn
   * @throws the errors of `waitFor`
   */
  async take(
    keys: readonly string[],
    priority: Timestamp,
    leaseUs: number,
    call: Call,
    member?: Member,
  ): Promise<Cancel> {
    let waiter!: Waiter<Member>;
    const begun = new Promise<void>((begin) => (waiter = { keys, member, priority, leaseUs, begin }));
    this.waiting.splice(this.waiting.findLastIndex((other) => other.priority <= priority) + 1, 0, waiter);
    this.admit();
    try {
      await waitFor(this.ports, call, begun, 'a turn at contended keys');
    } catch (error) {
      this.end(waiter);
      throw error;
    }
    return () => this.end(waiter);
  }

  /**
   * Adds to a running turn the waiters that need one of its keys, or one of theirs in turn. Their calls of `take` return, and the turn lasts
   * until its holder ends it. A waiter stays behind if another turn has one of its keys, or if the oldest waiter needs one that is free.
   */
  gather(holder: Member, accepts: (member: Member) => boolean, countMax: number): Member[] {
    const { waiting, used } = this;
    const turn = [...this.running].find(({ member }) => member === holder);
    if (turn === undefined) return [];
    const own = new Set(turn.keys);
    const gathered: Member[] = [];
    for (let before = -1; gathered.length > before;) {
      before = gathered.length;
      for (let index = 0; index < Math.min(waiting.length, CANDIDATES_MAX) && gathered.length < countMax; index++) {
        const waiter = waiting[index] as Waiter<Member>;
        const { keys, member } = waiter;
        const reserved = index === 0 ? [] : (waiting[0] as Waiter<Member>).keys;
        const further = keys.filter((key) => !own.has(key));
        if (member === undefined || further.length === keys.length || !accepts(member)) continue;
        if (further.some((key) => used.has(key) || reserved.includes(key))) continue;
        waiting.splice(index--, 1);
        for (const key of further) for (const set of [own, used]) set.add(key);
        gathered.push(member);
        waiter.cancelLease = () => undefined;
        waiter.begin();
      }
    }
    turn.keys = [...own];
    return gathered;
  }

  private end(waiter: Waiter<Member>): void {
    waiter.cancelLease?.();
    if (this.running.delete(waiter)) for (const key of waiter.keys) this.used.delete(key);
    else if (waiter.cancelLease === undefined) this.waiting.splice(this.waiting.indexOf(waiter), 1);
    this.admit();
  }

  private admit(): void {
    const { waiting, used } = this;
    let reserved: ReadonlySet<string> | undefined;
    const isTaken = (key: string): boolean => used.has(key) || reserved?.has(key) === true;
    for (let index = 0; index < Math.min(waiting.length, CANDIDATES_MAX); index++) {
      const waiter = waiting[index] as Waiter<Member>;
      if (waiter.keys.some(isTaken)) {
        reserved ??= new Set(waiter.keys);
        continue;
      }
      waiting.splice(index--, 1);
      for (const key of waiter.keys) used.add(key);
      this.running.add(waiter);
      waiter.cancelLease = this.ports.timers.after(waiter.leaseUs, () => this.end(waiter));
      waiter.begin();
    }
  }
}
