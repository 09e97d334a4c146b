import { invariant } from '@synod/invariant';
import type { Expiry } from '@synod/messages';
import { type Cancel, type Clock, type Log, type Random, stopwatch, SynodError, type Timers } from '@synod/runtime';
import { oracleCodec, oracleKey, type OracleRecord } from './metadata';
import type { Coordination, CoordinationEntry } from './port';

/** Width of a timestamp's logical counter, in bits. The layout is `physical_ms << 18 | logical`. */
export const LOGICAL_BITS = 18n;

/** Returns the timestamp at which a value expires that is written at `ts`; undefined for a permanent value. */
export function deadlineAt(ts: bigint, { ttlMs, deadline }: Expiry): bigint | undefined {
  return ttlMs === undefined ? deadline : ts + (BigInt(ttlMs) << LOGICAL_BITS);
}

/** Maximum number of timestamps in one request. */
export const TIMESTAMPS_MAX = 1 << Number(LOGICAL_BITS);

/** Range of `count` consecutive timestamps that starts with `first`. */
export interface TimestampRange {
  readonly first: bigint;
  readonly count: number;
}

/** Present time of the active oracle. */
export interface OracleClock {
  /** Timestamp between those of all earlier terms and those of this one. */
  readonly termTs: bigint;
  /** Timestamp above all that were issued. None that is issued later is lower. */
  readonly nextTs: bigint;
}

/** Time that the oracle follows: that of a majority of the members' clocks. It may jump in both directions. */
export interface OracleTime {
  /**
   * Reports whether the time is known. Once it is, it stays known.
   * @param reachedMs time that the cluster has certainly reached; it serves as a guess if the clocks disagree
   */
  settle(reachedMs: number): boolean;
  /** Returns the milliseconds since 1970. */
  nowMs(): number;
}

export interface OracleOptions {
  /**
   * Size of the timestamp range that the oracle reserves in advance, in milliseconds. After a crash, the next oracle skips the rest of the
   * range.
   */
  readonly windowMs: number;
  /** Maximum number of waiting requests. Further requests fail with `overloaded`. */
  readonly waitingMax: number;
}

export const ORACLE_DEFAULTS: OracleOptions = { windowMs: 3_000, waitingMax: 16_384 };

/** Minimum pause between attempts to become the active timestamp oracle. */
const RETAKE_MIN_US = 100_000;
const RETAKE_SPREAD_US = 200_000;
/** Pause of a member that has just started, and leads before the first heartbeats have told it the time. */
const SETTLE_PAUSE_US = 20_000;
/**
 * Time for which timestamps that are ahead of the clocks wait for them. After it, the oracle advances its time at half speed until the
 * clocks have caught up.
 */
const LEAD_MAX_MS = 5_000;
/** Most time that slow disks add to a reserved range. The next oracle skips the range, so its time may start that much further ahead. */
const SLOW_WRITE_MS_MAX = 7_000;

/** Result of comparing one member's record with those of the others. `unknown` means that too few of them have answered. */
export type Confirmation = 'confirmed' | 'differs' | 'unknown';

interface Request {
  readonly count: number;
  readonly resolve: (range: TimestampRange) => void;
  readonly reject: (error: SynodError) => void;
}

/** State of the timestamp oracle for one term. A term begins when this process takes over, and ends when it stops issuing timestamps. */
interface OracleTerm {
  readonly holder: string;
  /** The oracle's time when it last equalled that of the clocks, or else at the takeover; and the monotonic time of that moment. */
  anchorMs: number;
  anchorUs: number;
  /** See `OracleClock.termTs`. */
  readonly termTs: bigint;
  /** Exclusive upper bound for issued timestamps, persisted in the coordination store. Invariant `below-logged-bound`. */
  bound: bigint;
  /** Revision of the oracle's record in the coordination store. */
  modRevision: bigint;
  /** Last timestamp issued or skipped. Every new timestamp must be higher (invariant `timestamps-strictly-increase`). */
  last: bigint;
}

/**
 * Issues unique, increasing timestamps from a range reserved in the coordination store. Only one oracle is active at a time.
 * Source: TSO in Peng and Dabek, "Large-scale Incremental Processing Using Distributed Transactions and Notifications" (OSDI 2010, §2.3).
 * Differs from the paper: before each batch of replies, the oracle checks in the store that it is still the active one, unless
 * the caller does that (`unconfirmed`).
 */
export class TimestampOracle {
  private term: OracleTerm | undefined;
  private waiting: Request[] = [];
  /** Requests whose confirmation is in progress. */
  private confirming: Request[] = [];
  private serving = false;
  /** Duration of the latest write of the bound if the write was slow, and otherwise 0. That much of the next range will pass unused. */
  private slowWriteMs = 0;
  /** Generation counter, incremented by `start` and `stop`. A pending `takeOver` gives up when the counter changes. */
  private run = 0;
  private started = false;
  private cancelRetake: Cancel = () => undefined;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      /**
       * Reads the oracle's record with a quorum read: a majority confirms that the result is current. Invariant `tenure-by-quorum`: the
       * read must not rely on a leader lease. With a lease, a wrong clock could make timestamps go backwards.
       */
      readonly readByQuorum: () => Promise<CoordinationEntry | undefined>;
      /**
       * Compares this member's copy of the record with those of a majority. A transaction that compares the value cannot do that: each
       * member evaluates it on its own state, so it succeeds on the member whose value is wrong.
       */
      readonly confirmRecord: () => Promise<Confirmation>;
      readonly time: OracleTime;
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
    },
    private readonly options: OracleOptions = ORACLE_DEFAULTS,
  ) {}

  /** Whether this process believes that it is the active timestamp oracle. Another process may have taken over in the meantime. */
  get holds(): boolean {
    return this.term !== undefined;
  }

  /** Reads the time without issuing a timestamp. Returns undefined unless this process believes that it is the active oracle. */
  clock(): OracleClock | undefined {
    const { term } = this;
    return term && { termTs: term.termTs, nextTs: this.next(term) };
  }

  /** Returns how far a new timestamp is ahead of the clocks; undefined unless that is more than an election causes. */
  aheadMs(ts: bigint): number | undefined {
    const aheadMs = Number(ts >> LOGICAL_BITS) - this.ports.time.nowMs();
    return aheadMs > LEAD_MAX_MS ? aheadMs : undefined;
  }

  /** Starts taking over as the cluster's timestamp oracle. Retries on failure until `stop` is called. */
  start(): void {
    if (this.started) return;
    this.started = true;
    this.run++;
    this.retakeAfter(0);
  }

  /** Stops issuing timestamps, until `start` is called again. */
  stop(): void {
    this.started = false;
    this.run++;
    this.cancelRetake();
    this.lose('this member stopped hosting the timestamp oracle');
  }

  /**
   * Issues `count` consecutive timestamps.
   * @param count 1 to `TIMESTAMPS_MAX`
   * @throws {SynodError} `not-leader` if another process may be the active oracle; `unavailable` if the coordination store does not answer;
   * `overloaded` if the request queue is full; `invalid-argument`
   */
  timestamps(count: number): Promise<TimestampRange> {
    if (!isCount(count)) {
      return refuse('invalid-argument', `a request is for 1 to ${TIMESTAMPS_MAX} timestamps, not ${count}`);
    }
    if (this.term === undefined) return refuse('not-leader', 'this member does not hold the timestamp oracle');
    if (this.waiting.length >= this.options.waitingMax) {
      return refuse('overloaded', `${this.options.waitingMax} requests for timestamps are waiting; back off`);
    }
    const answer = new Promise<TimestampRange>((resolve, reject) => this.waiting.push({ count, resolve, reject }));
    this.serveLater();
    return answer;
  }

  /**
   * Issues timestamps at once. They count only if the caller finds that no other oracle had taken over when the request began.
   * @returns the first timestamp; undefined if the request needs `timestamps`, for example because the reserved range has run out
   */
  unconfirmed(count: number): bigint | undefined {
    const { term } = this;
    if (term === undefined || !isCount(count)) return undefined;
    const first = this.allot(term, count);
    // An empty batch reserves the next range.
    if (this.runsLow(term, 0)) this.serveLater();
    return first;
  }

  private serveLater(): void {
    if (this.serving) return;
    this.serving = true;
    // Wait for the next event-loop turn, so that all requests of this turn are answered together.
    this.ports.timers.after(0, () => void this.serve());
  }

  /**
   * Confirms that this process is still the active timestamp oracle, and then answers all waiting requests. Requests that arrive during the
   * confirmation wait for the next confirmation.
   */
  private async serve(): Promise<void> {
    const batch = (this.confirming = this.waiting);
    this.waiting = [];
    const { term } = this;
    try {
      if (term === undefined) throw new SynodError('not-leader', 'the timestamp oracle was taken over');
      let first = await this.confirm(term, total(batch));
      for (const request of batch) {
        request.resolve({ first, count: request.count });
        first += BigInt(request.count);
      }
    } catch (error) {
      const failure = asSynodError(error);
      for (const request of batch) request.reject(failure);
    } finally {
      this.confirming = [];
      this.serving = false;
      if (this.waiting.length > 0) this.serveLater();
    }
  }

  /**
   * Checks in the coordination store that this process is still the active timestamp oracle, and issues `count` timestamps.
   * @returns the first of them
   */
  private async confirm(term: OracleTerm, count: number): Promise<bigint> {
    while (this.term === term) {
      const record = this.runsLow(term, count) ? await this.extend(term, count) : await this.read(term);
      if (this.term !== term) break;
      if (record.holder !== term.holder) {
        this.lose(`the timestamp oracle was taken over by ${record.holder}`);
        break;
      }
      const first = this.allot(term, count);
      if (first !== undefined) return first;
    }
    throw new SynodError('not-leader', 'the timestamp oracle was taken over');
  }

  /** Issues `count` timestamps from the reserved range, and returns the first. Returns undefined if the range is too short. */
  private allot(term: OracleTerm, count: number): bigint | undefined {
    const first = this.next(term);
    const last = first + BigInt(count) - 1n;
    if (last >= term.bound) return undefined; // Invariant `below-logged-bound`.
    invariant(first > term.last, 'timestamps-strictly-increase', () => `${first} after ${term.last}`);
    term.last = last;
    return first;
  }

  private runsLow(term: OracleTerm, count: number): boolean {
    return term.bound - this.next(term) <= BigInt(count) + this.windowSize() / 2n;
  }

  private async read(term: OracleTerm): Promise<OracleRecord> {
    return this.noteRecord(term, await this.ports.readByQuorum());
  }

  /**
   * Tries to reserve more timestamps by raising the oracle's upper bound in the coordination store.
   * @returns the oracle's stored record
   */
  private async extend(term: OracleTerm, count: number): Promise<OracleRecord> {
    const key = oracleKey();
    const record: OracleRecord = {
      holder: term.holder,
      bound: this.next(term) + BigInt(count) + this.windowSize() + (BigInt(this.slowWriteMs) << LOGICAL_BITS),
    };
    const elapsedUs = stopwatch(this.ports.clock);
    try {
      const result = await this.ports.coordination.transaction({
        compare: [{ key, target: 'mod-revision', equals: term.modRevision }],
        success: [{ kind: 'put', key, value: oracleCodec.encode(record) }],
        failure: [{ kind: 'range', key }],
      });
      if (!result.succeeded) return this.noteRecord(term, result.ranges[0]?.[0]);
      term.bound = record.bound;
      term.modRevision = result.revision;
      return record;
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;
      // It is unknown whether the write took effect. Read the stored record to find out.
      return await this.read(term);
    } finally {
      const tookMs = Math.floor(elapsedUs() / 1_000);
      this.slowWriteMs = 2 * tookMs > this.options.windowMs ? Math.min(tookMs, SLOW_WRITE_MS_MAX) : 0;
    }
  }

  /** Decodes the timestamp oracle's stored record. Also updates the cached copy in `term`, if this process is still the active oracle. */
  private noteRecord(term: OracleTerm, entry: CoordinationEntry | undefined): OracleRecord {
    if (entry === undefined) return { holder: 'nobody: the record was deleted', bound: 0n };
    if (entry.modRevision === term.modRevision) return term; // The record has not changed, so skip parsing it.
    const record = oracleCodec.decode(entry);
    if (record.holder === term.holder && entry.modRevision > term.modRevision) {
      term.bound = record.bound;
      term.modRevision = entry.modRevision;
    }
    return record;
  }

  /** Returns the next timestamp to issue: the current time or the last timestamp plus one, whichever is greater. */
  private next(term: OracleTerm): bigint {
    const nowUs = this.ports.clock.monotonicUs();
    const wallMs = this.ports.time.nowMs();
    const elapsedMs = Math.floor((nowUs - term.anchorUs) / 1_000);
    // Invariant `time-keeps-moving`: keys must expire and garbage must go, even if the clocks were a day ahead earlier.
    const slowedMs = term.anchorMs + Math.max(0, Math.floor((elapsedMs - LEAD_MAX_MS) / 2));
    if (wallMs >= slowedMs) {
      term.anchorMs = wallMs;
      term.anchorUs = nowUs;
    }
    const physical = BigInt(Math.max(wallMs, slowedMs)) << LOGICAL_BITS;
    return physical > term.last ? physical : term.last + 1n;
  }

  private windowSize(): bigint {
    return BigInt(this.options.windowMs) << LOGICAL_BITS;
  }

  private retakeAfter(delayUs: number): void {
    const { run } = this;
    this.cancelRetake();
    this.cancelRetake = this.ports.timers.after(delayUs, () => void this.takeOver(run));
  }

  /** Tries to take over as the active timestamp oracle. New timestamps start above the previous oracle's reserved range. */
  private async takeOver(run: number): Promise<void> {
    const { coordination, time, clock, random, log } = this.ports;
    const key = oracleKey();
    try {
      const { entries } = await coordination.range(key);
      if (this.run !== run) return;
      const entry = entries[0];
      const confirmation = await this.ports.confirmRecord();
      if (this.run !== run) return;
      if (confirmation === 'differs') throw new SynodError('corrupt', 'other members hold another record');
      const oldBound = entry === undefined ? 0n : oracleCodec.decode(entry).bound;
      const reachedMs = Number(oldBound >> LOGICAL_BITS) - this.options.windowMs;
      if (!time.settle(reachedMs)) return this.retakeAfter(SETTLE_PAUSE_US);
      const wall = BigInt(time.nowMs()) << LOGICAL_BITS;
      const base = oldBound > wall ? oldBound : wall;
      const skewMs = Number((base - wall) >> LOGICAL_BITS);
      // A jump of the cluster's time cannot be undone. Only a harmless bound is used while the other members lag behind.
      if (confirmation === 'unknown' && skewMs > LEAD_MAX_MS)
        throw new SynodError('unavailable', `no majority has confirmed a record that is ${skewMs} ms ahead`);
      const record: OracleRecord = { holder: random.bytes(12).toString('hex'), bound: base + this.windowSize() };
      const anchorUs = clock.monotonicUs();
      const result = await coordination.transaction({
        compare: [{ key, target: 'mod-revision', equals: entry?.modRevision ?? 0n }],
        success: [{ kind: 'put', key, value: oracleCodec.encode(record) }],
        failure: [],
      });
      if (this.run !== run) return;
      if (!result.succeeded) return this.retake();
      if (skewMs > LEAD_MAX_MS) log.warn('timestamps run ahead of the wall clock; check its setting', { skewMs });
      const { revision: modRevision } = result;
      const anchorMs = Number(base >> LOGICAL_BITS);
      this.term = { ...record, anchorMs, anchorUs, termTs: base, modRevision, last: base };
      log.info('took over the timestamp oracle', { holder: record.holder, base });
    } catch (error) {
      if (this.run !== run) return;
      log.warn('could not take over the timestamp oracle; trying again', { reason: asSynodError(error).message });
      this.retake();
    }
  }

  private retake(): void {
    this.retakeAfter(RETAKE_MIN_US + this.ports.random.below(RETAKE_SPREAD_US));
  }

  private lose(reason: string): void {
    if (this.term !== undefined) this.ports.log.info('lost the timestamp oracle', { reason });
    this.term = undefined;
    // A member that is cut off would wait long for its write of the bound, and keep these callers from the next oracle.
    const waiting = [...this.confirming, ...this.waiting];
    this.waiting = [];
    for (const request of waiting) request.reject(new SynodError('not-leader', reason));
    if (this.started) this.retake();
  }
}

function isCount(count: number): boolean {
  return Number.isInteger(count) && count >= 1 && count <= TIMESTAMPS_MAX;
}

function total(batch: readonly Request[]): number {
  return batch.reduce((sum, request) => sum + request.count, 0);
}

/** Converts an error of the coordination store to `not-leader` or `unavailable`. */
function asSynodError(error: unknown): SynodError {
  if (!(error instanceof SynodError)) throw error;
  if (error.kind === 'not-leader') return error;
  return new SynodError('unavailable', `the timestamp oracle could not confirm that it holds: ${error.message}`, {
    cause: error,
  });
}

function refuse(kind: 'invalid-argument' | 'not-leader' | 'overloaded', message: string): Promise<never> {
  return Promise.reject(new SynodError(kind, message));
}
