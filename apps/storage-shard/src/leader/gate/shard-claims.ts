import type { Claimant, ClaimRequest } from '@synod/messages';
import type { Clock, Probes, Timers } from '@synod/runtime';
import type { Key, Lock, Timestamp, Work } from '@synod/two-phase-commit';
import type { LazyResolves } from '../recovery/lazy-resolves';
import type { Leadership } from '../leadership';
import type { LockWaits } from './lock-waits';
import type { ShardHostOptions } from '../options';
import { definitionOf, isDefinition, keyText } from '../../state/rows/key-text';
import type { LockTable } from '../../state/rows/lock-table';
import { type Bid, ClaimQueues, contains, type Subject } from './claim-queues';

/** Identity of the bids of plain writes. No transaction has the attempt number 0. */
const PLAIN_WRITE: Claimant = { priority: -1n, attempt: 0 };

/**
 * Grants the contended keys of a shard to one transaction at a time. A transaction that takes its snapshot after its claim was granted
 * finds the key unchanged at its commit, unless the claim has expired or an older transaction came first.
 * Claims end with the leadership. Safety does not depend on them, because every commit validates its reads.
 */
export class ShardClaims {
  private readonly queues: ClaimQueues;
  /** Maximum time for which one request waits. */
  private readonly waitUs: number;
  /** Votes that have passed the claims, and have neither locks nor a timestamp yet. */
  private readonly voting = new Map<Work<unknown>, Promise<unknown>>();

  constructor(
    private readonly locks: LockTable,
    private readonly leadership: Leadership,
    private readonly waits: LockWaits,
    private readonly resolves: LazyResolves,
    { lockWaitUs, waitersMax }: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly probes: Probes },
  ) {
    this.queues = new ClaimQueues(ports, waitersMax);
    this.waitUs = lockWaitUs;
  }

  /**
   * Grants claims one after another, and waits for the writers that came before.
   * @returns false if another transaction still holds a key. The client asks again, and keeps its place by its age.
   * @throws {SynodError} `not-leader`, `overloaded`
   */
  async claim(
    { priority, attempt, owner, claims, leaseMs, wait }: ClaimRequest,
    deadlineUs = Infinity,
  ): Promise<boolean> {
    const { clock } = this.ports;
    const term = this.leadership.current();
    const giveUpUs = clock.monotonicUs() + this.waitUs;
    const exclusive: Subject[] = [];
    for (const { key, end, shared } of claims) {
      const subject = { key: keyText(key), end: end && keyText(end) };
      const waitUs = wait ? giveUpUs - clock.monotonicUs() : 0;
      const granted = await this.queues.acquire(subject, {
        priority,
        attempt,
        owner,
        shared,
        waitUs,
        deadlineUs,
        leaseUs: leaseMs * 1_000,
      });
      this.leadership.assertStill(term);
      if (!granted) return false;
      if (!shared) exclusive.push(subject);
    }
    await this.awaitWriters(exclusive, giveUpUs);
    for (const definition of new Set(claims.flatMap(({ key }) => definitionOf(keyText(key)) ?? [])))
      await this.awaitChange(definition, giveUpUs);
    return true;
  }

  /** Ends the claims of an attempt at the request of its client. */
  release(claimant: Claimant): void {
    this.queues.release(claimant, ({ owner }) => owner === claimant.owner);
  }

  /** Ends the claims of an attempt that has its commit timestamp or has aborted. A later snapshot sees the result. */
  ended(attempt: Claimant): void {
    if (!this.queues.isEmpty) this.queues.release(attempt);
  }

  clear(): void {
    this.queues.clear();
  }

  /** Reports whether a transaction of this age must not write a key. By default, the transaction is the youngest. */
  isClaimed(key: Key, priority?: Timestamp): boolean {
    const { queues } = this;
    if (queues.isEmpty) return false;
    // Those who share the claim of a definition read it. At any other key, they write without reading.
    return queues.obstacle(key, priority) !== undefined || (isDefinition(key) && queues.isHeld(key, priority));
  }

  /** Returns the keys that plain writes must leave alone; undefined if there are none. */
  among(keys: Iterable<Key>): Key[] | undefined {
    if (this.queues.isEmpty) return undefined;
    const claimed = new Set([...keys].filter((key) => this.queues.obstacle(key) !== undefined));
    return claimed.size === 0 ? undefined : [...claimed];
  }

  /** Returns a key that an attempt writes and an older transaction has claimed. */
  blocking({ attempt, reads, writes }: Work<unknown>): Key | undefined {
    if (this.queues.isEmpty) return undefined;
    // A write group yields to every claim, as a plain write does. Its timestamp is older than its calls.
    const isPlain = attempt.attempt === 1 && reads.length > 0 && reads.every(({ live }) => live);
    return writes.find(({ key }) => this.isClaimed(key, isPlain ? undefined : attempt.priority))?.key;
  }

  /** Makes later claims wait for a vote that is on its way to the log. */
  async during<T>(work: Work<unknown>, vote: Promise<T>): Promise<T> {
    this.voting.set(work, vote);
    try {
      return await vote;
    } finally {
      this.voting.delete(work);
    }
  }

  /** Records that a commit has its timestamp. Readers now wait for its latch, so the next grant can begin before the commit is logged. */
  stamped(work: Work<unknown>): void {
    this.voting.delete(work);
    this.ended(work.attempt);
  }

  /** Runs a plain write between the grants of two transactions. Waits a limited time, so `write` may still find its keys claimed. */
  async betweenClaims<T>(keys: readonly Key[], write: () => Promise<T>): Promise<T> {
    if (this.queues.isEmpty) return write();
    const { clock } = this.ports;
    const giveUpUs = clock.monotonicUs() + this.waitUs / 2;
    const bids = new Set<Bid>();
    try {
      for (const key of keys) {
        // A key may lie in a claimed range, and have a claim of its own too.
        for (let subject = this.queues.obstacle(key); subject !== undefined; subject = this.queues.obstacle(key)) {
          const bid = { ...PLAIN_WRITE, shared: true, waitUs: giveUpUs - clock.monotonicUs(), leaseUs: this.waitUs };
          bids.add(bid);
          if (!(await this.queues.acquire(subject, bid))) break;
        }
      }
      return await write();
    } finally {
      if (bids.size > 0) this.queues.release(PLAIN_WRITE, (bid) => bids.has(bid));
    }
  }

  /** Waits until the transactions that already write the subjects have their commit timestamps, or have aborted. */
  private async awaitWriters(subjects: readonly Subject[], giveUpUs: number): Promise<void> {
    const keys = new Set(subjects.flatMap(({ key, end }) => (end === undefined ? key : [])));
    const ranges = subjects.filter(({ end }) => end !== undefined);
    const isClaimed = (key: Key): boolean => keys.has(key) || ranges.some((range) => contains(range, key));
    const votes = [...this.voting].filter(([{ writes }]) => writes.some(({ key }) => isClaimed(key)));
    if (votes.length > 0) await Promise.allSettled(votes.map(([, vote]) => vote));
    for (const key of [...this.locks.keysWithIntents()].filter(isClaimed)) {
      const lock = this.locks.intent(key);
      if (lock !== undefined) await this.awaitOutcome(key, lock, giveUpUs);
    }
  }

  /** Waits for a change of a definition that is under way. A turn that began before its commit would be wasted. */
  private async awaitChange(definition: Key, giveUpUs: number): Promise<void> {
    const change = this.waits.changeOf(definition);
    while (change && this.waits.changeOf(definition) === change && this.ports.clock.monotonicUs() < giveUpUs)
      await this.waits.sleep(change);
    await this.awaitWriters([{ key: definition }], giveUpUs);
  }

  private async awaitOutcome(key: Key, lock: Lock, giveUpUs: number): Promise<void> {
    while (this.locks.intent(key) === lock && this.ports.clock.monotonicUs() < giveUpUs) {
      if (this.resolves.releases(lock)) return this.resolves.flush();
      await this.waits.wait(lock);
    }
  }
}
