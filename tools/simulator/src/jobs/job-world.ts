import { World } from '@synod/simulation';
import { Broken } from '../broken';

/** Simulated world for the `jobs` area. Its code never uses `await`, so events run in a plain loop, and a run takes only milliseconds. */
export class JobWorld extends World {
  readonly random = this.draws('jobs', 'all');
  /** Whether faults may still occur. */
  stormy = true;

  get nowMs(): number {
    return this.now / 1_000;
  }

  later(delayMs: number, run: () => void, process?: SimProcess): void {
    this.after(delayMs * 1_000, run, process);
  }

  /** Returns the delay of a call to another service. While faults are enabled, a few calls are very slow. */
  callMs(): number {
    return this.random.between(1, this.strikes(10) ? 600 : 10);
  }

  /** Returns true with probability `1 / odds` while faults are enabled, and false afterwards. */
  strikes(odds: number): boolean {
    return this.stormy && this.random.chance(1, odds);
  }

  log(node: string, kind: string, detail: unknown): void {
    this.trace.line(this.now, this.events, node, kind, detail);
  }

  /** Runs events until a condition holds. Throws the first failure of the run. */
  runUntil(name: string, withinMs: number, condition: () => boolean): void {
    const deadline = this.now + withinMs * 1_000;
    while (!condition()) {
      if (!this.step(deadline)) throw new Broken('liveness', name, `not reached within ${withinMs} virtual ms`);
      if (this.failure !== undefined) throw this.failure;
    }
  }
}

/** Process that can be killed or suspended. */
export class SimProcess {
  readonly id = 1;
  state: 'running' | 'suspended' | 'dead' = 'running';
  private readonly deferred: (() => void)[] = [];

  constructor(
    private readonly world: JobWorld,
    readonly node: string,
  ) {}

  get alive(): boolean {
    return this.state !== 'dead';
  }

  defer(run: () => void): void {
    this.deferred.push(run);
  }

  suspend(forMs: number): void {
    if (this.state !== 'running') return;
    this.state = 'suspended';
    this.world.later(forMs, () => {
      if (this.alive) this.state = 'running';
      while (this.state === 'running' && this.deferred.length > 0) this.deferred.shift()?.();
    });
  }
}

/** Fails the run if a guarantee to clients is violated. */
export function promise(holds: boolean, name: string, detail: unknown): void {
  if (!holds) throw new Broken('history', name, JSON.stringify(detail));
}
