import { type Call, type Clock, orWithin, type Timers, waitFor } from '@synod/runtime';

/** Number of calls at a time. Thousands would delay the health checks on the same connection, and a busy member would seem dead. */
const RUNNING_MAX = 64;
/** Time limit for the wait, if the caller has set none. */
const WAIT_US = 30_000_000;

/** Limits the number of concurrent gRPC calls, for the requests that no shared stream carries. Calls run in the order of their arrival. */
export class Turnstile {
  private running = 0;
  private readonly waiting = new Set<() => void>();

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers }) {}

  async run<T>(call: Call, work: () => Promise<T>): Promise<T> {
    if (this.running < RUNNING_MAX) this.running++;
    else await this.wait(call);
    try {
      return await work();
    } finally {
      this.passOn();
    }
  }

  private async wait(call: Call): Promise<void> {
    let admit = (): void => undefined;
    const turn = new Promise<void>((resolve) => this.waiting.add((admit = resolve)));
    try {
      await waitFor(this.ports, orWithin(call, this.ports.clock, WAIT_US), turn, 'earlier calls');
    } catch (error) {
      if (!this.waiting.delete(admit)) this.passOn();
      throw error;
    }
  }

  private passOn(): void {
    const [next] = this.waiting;
    if (next !== undefined && this.waiting.delete(next)) next();
    else this.running--;
  }
}
