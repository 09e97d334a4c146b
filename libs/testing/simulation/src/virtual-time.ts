import { InvariantViolation } from '@synod/invariant';
import type { Cancel } from '@synod/runtime';
import { Draws } from './draw';
import { EventHeap, type Owner } from './event-heap';
import { ProcessGone, SeedFailure, invariantOf } from './failure';
import { CALM, type WorldShape } from './shape';
import { SometimesRegistry } from './sometimes';
import { Trace } from './trace';

export interface TimeOptions {
  /** Seed for all random choices: an integer from 0 to 2^53 − 1. */
  readonly seed: number;
  /** Behaviour of the simulated network, disks and timers. The default is a local network without faults. */
  readonly shape?: WorldShape;
  /** Number of trace lines that a failure report shows. */
  readonly traceLines?: number;
  /** Function that receives every line of the trace. */
  readonly onTraceLine?: (line: string) => void;
  /** Limit on events per virtual second, across all nodes. Exceeding it fails the run as a livelock (invariant `events-bounded`). */
  readonly eventsPerSecondMax?: number;
}

/** Owner of the events that belong to no node. These events come from the nemesis, the network or the test itself. */
export const NOBODY: Owner = { id: 0, node: 'world', state: 'running' };

/** Virtual time of a simulation: a queue of events, each due at a virtual microsecond. `World` runs the events. */
export class VirtualTime {
  readonly seed: number;
  readonly shape: WorldShape;
  readonly trace: Trace;
  readonly probes = new SometimesRegistry();

  private readonly heap = new EventHeap();
  private readonly checks: (() => void)[] = [];
  private readonly eventsPerSecondMax: number;
  private turnEnds: (() => void)[] = [];
  private nowUs = 0;
  private eventCount = 0;
  private sequence = 0;
  private current: Owner = NOBODY;
  private failed: SeedFailure | undefined;
  private secondEndsUs = 1_000_000;
  private secondBeganAt = 0;

  constructor(options: TimeOptions) {
    this.seed = options.seed;
    this.shape = options.shape ?? CALM;
    this.trace = new Trace(options.traceLines ?? 200, options.onTraceLine);
    this.eventsPerSecondMax = options.eventsPerSecondMax ?? 400_000;
  }

  /** Virtual microseconds since the simulation began. This is true time; nodes see only their own clocks. */
  get now(): number {
    return this.nowUs;
  }

  /** Number of events that have run. */
  get events(): number {
    return this.eventCount;
  }

  /** Name of the node whose event runs now, or ran last. */
  get runningNode(): string {
    return this.current.node;
  }

  /** First failure of this run, if it has failed. */
  get failure(): SeedFailure | undefined {
    return this.failed;
  }

  /**
   * Returns the random number generator for one entity. Call it once and reuse the result: a second call with the same arguments would
   * repeat the same numbers.
   */
  draws(stream: string, entity: string): Draws {
    return new Draws(this.seed, stream, entity);
  }

  /** Schedules `run` at `now + delayUs`, after all events already scheduled for that time. The event is skipped if its owner is dead by then. */
  after(delayUs: number, run: () => void, owner: Owner = NOBODY): Cancel {
    const event = { at: this.nowUs + delayUs, seq: this.sequence++, owner, run: run as (() => void) | undefined };
    this.heap.push(event);
    return () => {
      event.run = undefined;
    };
  }

  /** Schedules an event like `after` does, but the event cannot be cancelled. */
  schedule(delayUs: number, owner: Owner, run: () => void): void {
    this.heap.push({ at: this.nowUs + delayUs, seq: this.sequence++, owner, run });
  }

  /** Calls `run` after the current event and all its microtasks. The call does not count as a simulation event. */
  atTurnEnd(run: () => void): void {
    this.turnEnds.push(run);
  }

  /** Calls `check` after every event. The check throws, usually through `invariant`, when its rule is broken. */
  always(check: () => void): void {
    this.checks.push(check);
  }

  /** Makes the simulation fail: the current or the next call of `run` rejects. Only the first failure is kept. */
  fail(error: unknown): void {
    this.failed ??= new SeedFailure(
      invariantOf(error),
      this.seed,
      this.nowUs,
      this.eventCount,
      this.current.node,
      error,
    );
  }

  /** Called after each event. Runs the functions that were passed to `atTurnEnd()` and `always()`. */
  protected endTurn(): void {
    try {
      while (this.turnEnds.length > 0) {
        const ends = this.turnEnds;
        this.turnEnds = [];
        for (const end of ends) end();
      }
      for (const check of this.checks) check();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Runs the next event that is due by `deadline`. Returns false if there is none. */
  protected step(deadline: number): boolean {
    for (;;) {
      const next = this.heap.peek();
      if (next === undefined || next.at > deadline) {
        this.nowUs = Math.max(this.nowUs, deadline);
        return false;
      }
      this.heap.pop();
      const { run, owner } = next;
      if (run === undefined || owner.state === 'dead') continue;
      this.nowUs = next.at;
      if (owner.state === 'suspended') {
        // An earlier deferred event may still cancel this one.
        owner.defer?.(() => next.run?.());
        continue;
      }
      if (owner.processor?.isBusy === true) {
        owner.processor.enqueue(() => next.run?.());
        continue;
      }
      this.eventCount++;
      this.trace.mix(next.at);
      this.trace.mix(next.seq);
      this.trace.mix(owner.id);
      this.current = owner;
      this.boundEvents();
      try {
        run();
      } catch (error) {
        if (!(error instanceof ProcessGone)) this.fail(error);
      }
      return true;
    }
  }

  private boundEvents(): void {
    if (this.nowUs < this.secondEndsUs) {
      const events = this.eventCount - this.secondBeganAt;
      const max = this.eventsPerSecondMax;
      if (events > max) this.fail(new InvariantViolation('events-bounded', `more than ${max} in a virtual second`));
      return;
    }
    this.secondEndsUs = this.nowUs + 1_000_000;
    this.secondBeganAt = this.eventCount;
  }
}
