import { setTimeout as sleep } from 'node:timers/promises';
import { type Lock, type Synod, SynodError } from '@synod/sdk';
import { History, verdictOf } from '@synod/simulation';
import { type Claim, FencedResource } from '../../../simulator/src/consensus/fenced-resource';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Time to live of a lock. It is shorter than many faults, so that owners lose their locks. */
const TTL_MS = 3_000;

/** A client's claim that it owns the lock, with the time at which the client used the protected resource. */
type Use = Omit<Claim, 'certain'> & { readonly atUs: number; certain: boolean };

/**
 * Workload in which clients compete for one lock and use a resource that checks fencing tokens. The resource must accept every owner that
 * has not been notified of losing the lock. This check fails if two clients hold the lock at once, or if tokens do not increase.
 */
export class Locks implements Workload {
  readonly beatMs = 2_000;
  private readonly history = new History<string, { readonly uses: readonly Use[] }>(nowUs);
  /** Uses of the resource by all clients, in their order. */
  private readonly uses: Use[] = [];
  private bids = 0;

  constructor(
    private readonly context: Context,
    /** Function that waits while a client holds the lock. */
    private readonly work: (ms: number) => Promise<void> = sleep,
  ) {}

  async step(synod: Synod): Promise<void> {
    const { prefix, random, tally } = this.context;
    const owner = `bid ${++this.bids}`;
    // Some owners stay longer than the time to live, and so depend on renewals.
    const holdMs = random.below(20) === 0 ? TTL_MS + 1_000 : random.below(500);
    await tally.record(this.history, {
      input: owner,
      // The check ignores uncertain uses, so only a certain use counts as progress.
      wrote: ({ uses }) => uses.some(({ certain }) => certain),
      run: async () => {
        await using lock = await synod.locks.acquire(`${prefix}lock`, { ...CALL, ttlMs: TTL_MS }).catch(leaseEnded);
        const first = await this.use(owner, lock);
        await this.work(holdMs);
        return { uses: [first, await this.use(owner, lock)] };
      },
    });
  }

  check() {
    const resource = new FencedResource();
    for (const use of this.uses) resource.use(use);
    return { 'lock-is-exclusive': verdictOf(resource.anomalies) };
  }

  operations() {
    return this.history.operations();
  }

  private async use(owner: string, { fencingToken: token, signal }: Lock): Promise<Use> {
    const use: Use = { owner, token, atUs: nowUs(), certain: false };
    this.uses.push(use);
    // A timer reports the loss of a lock, and is late on a busy machine. A new timer fires only after all that are overdue.
    await this.work(2);
    use.certain = !signal.aborted;
    return use;
  }
}

/** Rethrows an error from acquiring a lock. If the client's lease ended during the wait, converts the error to `expired`. */
function leaseEnded(error: unknown): never {
  const ended = error instanceof SynodError && ['failed-precondition', 'not-found'].includes(error.kind);
  throw ended ? new SynodError('expired', error.message) : error;
}
