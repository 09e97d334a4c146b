import { Turnstiles, type WaitPorts } from '@synod/runtime';
import type { JobStore } from '../store/job-store';

/** Number of jobs of one user that take the same step in the store at a time. */
export const STEPS_MAX = 4;
/** Time after which a step goes on without its turn. Steps that wait for a failed shard must not hold up the user's other jobs. */
const TURN_US_MAX = 2_000_000;
/** Limits of a wait that only its signal ends. */
const ENDLESS = { deadlineUs: Number.MAX_SAFE_INTEGER, timeoutUs: Number.MAX_SAFE_INTEGER };

/**
 * Limits the work that starting jobs cause in the store. After a burst of submissions or a failover, up to 2,000 jobs would otherwise survey
 * their inputs and open their outputs at once. Each user and step has its own queue, so an old job never waits for the surveys of new ones.
 */
export class StoreTurns {
  private readonly turnstiles: Turnstiles;

  constructor(private readonly ports: WaitPorts & { readonly store: JobStore }) {
    this.turnstiles = new Turnstiles(ports, STEPS_MAX);
  }

  /** Returns the steps of one job. Each waits for its turn, and throws the reason of `signal` if that aborts first. */
  stepsOf(owner: string, signal: AbortSignal): Pick<JobStore, 'split' | 'sample' | 'openOutput' | 'checkResults'> {
    const { store } = this.ports;
    const inTurn = <T>(step: string, work: () => Promise<T>): Promise<T> => this.run(`${step}/${owner}`, signal, work);
    return {
      split: (...request) => inTurn('split', () => store.split(...request)),
      sample: (...request) => inTurn('sample', () => store.sample(...request)),
      openOutput: (...request) => inTurn('open', () => store.openOutput(...request)),
      checkResults: (...request) => inTurn('check', () => store.checkResults(...request)),
    };
  }

  private async run<T>(queue: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const { result } = await this.turnstiles.of(queue).run({ ...ENDLESS, signal }, async () => {
      const started = work();
      await new Promise<void>((endTurn) => {
        const cancel = this.ports.timers.after(TURN_US_MAX, endTurn);
        void Promise.allSettled([started]).then(cancel).then(endTurn);
      });
      return { result: started };
    });
    return result;
  }
}
