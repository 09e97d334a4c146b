import type { EtcdCoordination } from '@synod/metadata';
import { serviceDefinition } from '@synod/messages';
import { callWithin, systemClock } from '@synod/runtime';
import type { Lock, LockOptions, Locks } from '../api/locks';
import { HeldLease } from './held-lease';

const LOCK = serviceDefinition('v3lockpb.Lock');

/** Implements `Synod.locks` with the lock service of the consensus members, which keeps a queue for each lock. */
export class QueuedLocks implements Locks {
  constructor(private readonly coordination: EtcdCoordination) {}

  async with<T>(
    name: string,
    options: LockOptions | ((lock: Lock) => Promise<T>),
    work?: (lock: Lock) => Promise<T>,
  ): Promise<T> {
    const run = typeof options === 'function' ? options : work;
    await using lock = await this.acquire(name, typeof options === 'function' ? {} : options);
    return await (run as (lock: Lock) => Promise<T>)(lock);
  }

  async acquire(name: string, options: LockOptions = {}): Promise<Lock> {
    const { signal, timeoutMs } = options;
    const lease = await HeldLease.grant(this.coordination, options);
    try {
      // A second request with the same lease keeps the first place in the queue.
      const request = { name: Buffer.from(name), lease: lease.id.toString() };
      const waiting = AbortSignal.any([lease.signal, ...(signal === undefined ? [] : [signal])]);
      const { header } = await this.coordination.wait(
        LOCK.Lock,
        request,
        callWithin(systemClock, (timeoutMs ?? Infinity) * 1_000, waiting),
      );
      return {
        fencingToken: BigInt(header?.revision ?? 0),
        signal: lease.signal,
        release: () => lease.revoke(),
        [Symbol.asyncDispose]: () => lease[Symbol.asyncDispose](),
      };
    } catch (error) {
      // The place in the queue ends with the lease.
      await lease[Symbol.asyncDispose]();
      throw error;
    }
  }
}
