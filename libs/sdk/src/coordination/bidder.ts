import type { KeyPrefix } from '@synod/messages';
import { type CoordinationEntry, decodeHolder, encodeHolder } from '@synod/metadata';
import { type Call, callWithin, onAbort, orWithin, SynodError, UNLIMITED, waitFor } from '@synod/runtime';
import { withNeededRight } from './needed-right';
import type { LeaseOptions } from '../api/coordination';
import type { Lock } from '../api/locks';
import type { Calls } from '../calls';
import { guard } from '../signatures/guard';
import { LOCK } from '../signatures/signatures';
import { BidAdmission } from './bid-admission';
import { type LeasePorts, type Leases, leaveToExpire, ttlSecondsOf } from './leases';
import { LockBusyError } from './lock-busy-error';
import { LockQueue, type Place, PlaceLost, readQueue } from './lock-queue';

/** Time limit for a release, and for an attempt that does not wait in the queue. */
const DEFAULT_US = 8_000_000;
/** Time after which a holder that had to wait writes the time of its win into its key. A brief holder saves that write. */
const ANNOUNCE_US = 100_000;
/** Number of bytes of a leader's value that an error message shows. */
const SHOWN_BYTES = 100;

export interface LockPorts extends LeasePorts {
  readonly leases: Leases;
  readonly calls: Calls;
  /** Prefix of the namespace's coordination keys. */
  readonly prefix: KeyPrefix;
  /** Process that this client names as the holder of its locks. */
  readonly process: { readonly host: string; readonly pid: number };
}

/** Request for a lock or a leadership. */
interface Bid {
  /** Stored name, with the prefix of the namespace. */
  readonly name: Buffer;
  /** Name as the application has given it. */
  readonly givenName: string;
  /** Value of a candidate in an election; undefined for a lock. */
  readonly value: Buffer | undefined;
  readonly ttlSeconds: number;
  /** Whether the caller waits if somebody else is the holder. */
  readonly waits: boolean;
  readonly call: Call;
}

/** Wins locks and leaderships for one client. Both wait in a `LockQueue`. */
export class Bidder {
  private readonly queues = new Map<string, LockQueue>();
  private readonly admissions = new Map<string, BidAdmission>();

  constructor(private readonly ports: LockPorts) {}

  /** Begins a call of the application. */
  bid(name: Buffer, value: Buffer | undefined, options: LeaseOptions): Bid {
    if (name.length === 0) throw new SynodError('invalid-argument', 'the name of a lock or an election is empty');
    const call = this.ports.calls.begin(options);
    // The keys of the holder and the waiters lie below the name.
    this.ports.prefix.checkPrefix(Buffer.concat([name, Buffer.from('/')]), 'the name');
    const names = { name: this.ports.prefix.add(name), givenName: name.toString() };
    const bid = { ...names, value, ttlSeconds: ttlSecondsOf(options), waits: true, call };
    // A time limit of 0 applies to the wait in the queue. Asking the cluster takes time even for a free lock.
    return call.timeoutUs > 0 ? bid : { ...bid, waits: false, call: { ...UNLIMITED, signal: call.signal } };
  }

  /** Waits for a lock or a leadership. */
  async win(bid: Bid): Promise<Lock> {
    try {
      return await this.compete(bid);
    } catch (error) {
      throw error === bid.call.signal?.reason ? error : withNeededRight(error, whatOf(bid), bid.givenName);
    }
  }

  private async compete(bid: Bid): Promise<Lock> {
    if (!bid.waits) return this.takeIfFree({ ...bid, call: orWithin(bid.call, this.ports.clock, DEFAULT_US) });
    if (bid.call.deadlineUs === Infinity) return this.awaitTurn(bid);
    const id = bid.name.toString('latin1');
    const admission = this.admissionOf(id);
    const notEntered = (error: unknown): never => {
      const holder = this.queues.get(id)?.holder;
      const isTimeout =
        error instanceof SynodError && error.kind !== 'failed-precondition' && bid.call.signal?.aborted !== true;
      throw isTimeout && holder !== undefined ? busy(bid, holder) : error;
    };
    const entered = admission.enter(bid.call);
    if (entered !== undefined) await entered.catch(notEntered);
    try {
      const lock = await this.awaitTurn(bid);
      admission.leave(bid.call, 'won');
      return lock;
    } catch (error) {
      admission.leave(bid.call, 'failed');
      throw error;
    }
  }

  private admissionOf(id: string): BidAdmission {
    const { clock, timers, closed } = this.ports;
    const admission =
      this.admissions.get(id) ?? new BidAdmission({ clock, timers, closed }, () => this.admissions.delete(id));
    this.admissions.set(id, admission);
    return admission;
  }

  /** Reads the queue before it takes a place, so that polling a held lock costs no writes. */
  private async takeIfFree(bid: Bid): Promise<Lock> {
    const [holder] = (await readQueue(this.ports, bid.name, bid.call)).entries;
    if (holder !== undefined) throw busy(bid, holder);
    return this.awaitTurn(bid);
  }

  /** Waits for the turn. If the place is lost before that, for example during a freeze, takes a new place at the end of the queue. */
  private async awaitTurn(bid: Bid): Promise<Lock> {
    for (;;) {
      const { place, turn } = await this.enter(bid);
      try {
        return this.lockOf(place, await turn);
      } catch (error) {
        if (error instanceof PlaceLost && error !== bid.call.signal?.reason) continue;
        // The caller's next attempt must not find its own key ahead.
        if (error instanceof LockBusyError && !bid.waits)
          await waitFor(this.ports, bid.call, place.gone, 'a release').catch(() => undefined);
        throw error;
      }
    }
  }

  /** Takes a place. The promise `turn` gives the fencing token, or rejects with the reason why the place has ended. */
  private async enter(bid: Bid): Promise<{ readonly place: Place; readonly turn: Promise<bigint> }> {
    const { clock, timers, leases } = this.ports;
    const { name, value, waits, call } = bid;
    const lease = await leases.join(bid.ttlSeconds, call);
    const id = name.toString('latin1');
    const queue = this.queues.get(id) ?? new LockQueue(this.ports, name, () => this.queues.delete(id));
    this.queues.set(id, queue);
    const place = queue.enter(lease, value ?? this.holderValue(), whatOf(bid));
    const turn = new Promise<bigint>((resolve, reject) => {
      let hasWaited = false;
      const late = (): void => {
        const { holder } = queue;
        if (holder !== undefined && !holder.key.equals(place.key)) return place.end(busy(bid, holder));
        place.end(
          new SynodError(
            'unavailable',
            `the cluster did not answer in ${call.timeoutUs / 1_000} ms about ${whatOf(bid)}`,
          ),
        );
      };
      const stops = [
        onAbort(call.signal, () => place.end(call.signal?.reason)),
        onAbort(place.signal, () => ended()),
        ...(call.deadlineUs === Infinity
          ? []
          : [timers.after(Math.max(0, call.deadlineUs - clock.monotonicUs()), late)]),
      ];
      const stop = (): void => {
        place.moved = undefined;
        for (const each of stops) each();
      };
      const ended = (): void => {
        stop();
        reject(place.signal.reason as Error);
      };
      place.moved = (holder, revision) => {
        if (holder !== undefined) return waits ? void (hasWaited = true) : place.end(busy(bid, holder));
        stop();
        // The tokens are those of the services `Lock` and `Election`, so that they also grow between different kinds of client.
        resolve(value === undefined ? revision : (place.created as bigint));
        if (value === undefined && hasWaited) this.announce(queue, place);
      };
      if (call.signal?.aborted === true) place.end(call.signal.reason);
      else if (place.signal.aborted) ended();
    });
    // The caller attaches its handler a moment later.
    turn.catch(() => undefined);
    return { place, turn };
  }

  /** Replaces the time of the bid in a holder's key by the time of its win. */
  private announce(queue: LockQueue, place: Place): void {
    const value = this.holderValue();
    const cancel = this.ports.timers.after(ANNOUNCE_US, () => void queue.rewrite(place, value).catch(() => undefined));
    onAbort(place.signal, cancel);
  }

  private lockOf(place: Place, fencingToken: bigint): Lock {
    const { clock, timers } = this.ports;
    const release = async (): Promise<void> => {
      if (place.signal.aborted && !(place.signal.reason instanceof Released)) return;
      place.end(new Released('failed-precondition', `${place.what} was released`));
      const call = callWithin(clock, DEFAULT_US);
      if (await waitFor({ clock, timers }, call, place.gone, 'a release').catch(() => false)) return;
      throw new SynodError(
        'outcome-unknown',
        `the cluster has not confirmed the release of ${place.what}; it ends with its lease at the latest`,
      );
    };
    return guard(this.ports.calls, LOCK, {
      fencingToken,
      signal: place.signal,
      release,
      [Symbol.asyncDispose]: () => release().catch(leaveToExpire),
    });
  }

  private holderValue(): Buffer {
    return encodeHolder({ ...this.ports.process, since: new Date(this.ports.clock.wallMs()) });
  }
}

/** Reason for the end of a lock that its holder has released. */
export class Released extends SynodError {}

function whatOf({ givenName, value }: Bid): string {
  return `the ${value === undefined ? 'lock' : 'leadership'} ${JSON.stringify(givenName)}`;
}

function busy(bid: Bid, { value, lease }: CoordinationEntry): LockBusyError {
  const holder = decodeHolder(value);
  const who =
    holder !== undefined
      ? `process ${holder.pid} on ${JSON.stringify(holder.host)} since ${holder.since.toISOString()}`
      : `${value.length === 0 ? 'a client' : JSON.stringify(value.toString('utf8', 0, SHOWN_BYTES))} with the lease ${lease.toString(16)}`;
  const waited = bid.waits ? `; waited ${bid.call.timeoutUs / 1_000} ms` : '';
  return new LockBusyError(`${whatOf(bid)} is held by ${who}${waited}`, bid.givenName, holder);
}
