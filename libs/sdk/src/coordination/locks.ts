import { conceal } from '@synod/runtime';
import type { Lock, LockOptions, Locks } from '../api/locks';
import { bytesOf, checkFunction, invalid } from '../arguments';
import { type Bidder, Released } from './bidder';
import { LockBusyError } from './lock-busy-error';

/** Implements `Synod.locks`. */
export class QueuedLocks implements Locks {
  static {
    conceal(this, 'Locks');
  }

  constructor(private readonly bidder: Bidder) {}

  async with<T>(
    name: string,
    options: LockOptions | ((lock: Lock) => Promise<T>),
    work?: (lock: Lock) => Promise<T>,
  ): Promise<T> {
    if (typeof options === 'function' && work !== undefined)
      throw invalid('options must come before work: with(name, options, work)');
    const run = (typeof options === 'function' ? options : work) as (lock: Lock) => Promise<T>;
    checkFunction(run, 'work');
    await using lock = await this.win(name, typeof options === 'function' ? {} : options);
    const result = await run(lock);
    if (lock.signal.aborted && !(lock.signal.reason instanceof Released)) throw lock.signal.reason;
    return result;
  }

  acquire(name: string, options?: LockOptions): Promise<Lock> {
    return this.win(name, options);
  }

  async tryAcquire(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    const bid = this.bidder.bid(bytesOf(name, 'name'), undefined, options);
    return this.bidder.win({ ...bid, waits: false }).catch((error: unknown) => {
      if (error instanceof LockBusyError && error !== bid.call.signal?.reason) return undefined;
      throw error;
    });
  }

  private async win(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.bidder.win(this.bidder.bid(bytesOf(name, 'name'), undefined, options));
  }
}
