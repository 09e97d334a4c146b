import type { Owner } from './event-heap';
import { ProcessGone } from './failure';

/**
 * Kind of a crash. `process` is a SIGKILL: the page cache survives. `power` cuts the power of the machine: unsynced
 * data may be lost.
 */
export type CrashKind = 'process' | 'power';

/**
 * One lifetime of a simulated process. Once the process dies, its timers, connections and disk calls have no effect, and its pending
 * promises never settle.
 */
export class Incarnation implements Owner {
  state: 'running' | 'suspended' | 'dead' = 'running';
  processor: Owner['processor'];
  /** Queue of work deferred while the process is suspended. */
  private deferred: (() => void)[] = [];

  constructor(
    /** Number of the node, for the trace. */
    readonly id: number,
    readonly node: string,
    /** Serial number of this process on its node. */
    readonly number: number,
  ) {}

  defer(run: () => void): void {
    this.deferred.push(run);
  }

  /**
   * Runs the callback of a completed operation. If the process is suspended, the callback runs after the process resumes. If the process is
   * dead, the callback never runs.
   */
  deliver(run: () => void): void {
    if (this.state === 'running' && this.processor?.isBusy === true) this.processor.enqueue(run);
    else if (this.state === 'running') run();
    else if (this.state === 'suspended') this.deferred.push(run);
  }

  /** Returns and removes the callbacks that became due while the process was suspended. */
  takeDeferred(): (() => void)[] {
    const waiting = this.deferred;
    this.deferred = [];
    return waiting;
  }

  /**
   * Throws if the simulated process has been killed. Without this check, a killed process could keep running until the end of the
   * event-loop turn.
   * @throws {ProcessGone}
   */
  mustLive(): void {
    if (this.state === 'dead') throw new ProcessGone(this.node);
  }
}
