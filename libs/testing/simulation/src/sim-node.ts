import {
  type Clock,
  type Disk,
  type Log,
  type LogFields,
  type PointStore,
  type Probes,
  type Random,
  Scheduler,
  type Store,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { invariant } from '@synod/invariant';
import { type CrashKind, Incarnation } from './incarnation';
import type { Network } from './network';
import { Processor } from './processor';
import { SimClock, simTimers } from './sim-clock';
import { SimDisk } from './sim-disk';
import { withSlowRanges } from './sim-point-store';
import { SimStore } from './sim-store';
import type { Trace } from './trace';
import type { VirtualTime } from './virtual-time';

/**
 * Interfaces that give a host access to the clock, the disk, the network and other resources. In production, `main` provides the real
 * implementations.
 */
export interface NodePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  readonly store: Store;
  /** View of `store` with a simulated delay for range reads. */
  readonly pointStore: PointStore;
  readonly transport: Transport;
  readonly log: Log;
  readonly probes: Probes;
  readonly scheduler: Scheduler;
  /** Uses processor time. The process does nothing else meanwhile, and its monotonic clock advances. */
  readonly compute: (us: number) => void;
}

/** Creates the host each time a simulated node starts. The disk persists across restarts. Any error fails the simulation. */
export type MakeHost<H> = (ports: NodePorts, incarnation: number) => H | Promise<H>;

export interface NodeOptions {
  /** Role of the node; `server` if absent. Clients store nothing, so disk faults skip them. */
  readonly role?: 'server' | 'client';
}

/** Simulated machine. Its disk and its clocks survive the processes that run on it. */
export class SimNode<H> {
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly store: SimStore;
  readonly role: 'server' | 'client';
  private inc: Incarnation | undefined;
  private starts = 0;
  private built: H | undefined;
  private lastKill: CrashKind = 'process';

  constructor(
    private readonly time: VirtualTime,
    private readonly network: Network,
    /** Node number, starting at 1. */
    readonly id: number,
    readonly name: string,
    private readonly makeHost: MakeHost<H>,
    options: NodeOptions,
  ) {
    this.role = options.role ?? 'server';
    this.clock = new SimClock(time, name);
    this.disk = new SimDisk(time, id, name);
    this.store = new SimStore(time, name, this.disk);
  }

  /** Application object running on this node; undefined while the node is down or starting. */
  get host(): H | undefined {
    return this.built;
  }

  /** Process that runs on the machine, if any. */
  get incarnation(): Incarnation | undefined {
    return this.inc;
  }

  get state(): 'down' | 'running' | 'paused' {
    if (this.inc === undefined) return 'down';
    return this.inc.state === 'suspended' ? 'paused' : 'running';
  }

  /**
   * Whether the machine is powered on. A machine without a running process refuses connections if it is on, and does not answer if it is
   * off.
   */
  get powered(): boolean {
    return this.inc !== undefined || this.lastKill === 'process';
  }

  /** Starts a new process on the machine. Does nothing if a process is already running. */
  start(): void {
    if (this.inc !== undefined) return;
    const inc = new Incarnation(this.id, this.name, ++this.starts);
    this.inc = inc;
    this.note('start', inc.number);
    this.time.schedule(0, inc, () => {
      const made = this.makeHost(this.portsOf(inc), inc.number);
      if (!(made instanceof Promise)) {
        if (inc.state !== 'dead') this.built = made;
        return;
      }
      made.then(
        (host) => {
          if (inc.state !== 'dead') this.built = host;
        },
        (error: unknown) => {
          if (inc.state !== 'dead') this.time.fail(error);
        },
      );
    });
  }

  /** Kills the process. Does nothing if none runs. */
  kill(kind: CrashKind): void {
    if (this.inc === undefined) return;
    const inc = this.inc;
    this.note('kill', kind);
    inc.state = 'dead';
    inc.takeDeferred();
    this.inc = undefined;
    this.built = undefined;
    this.lastKill = kind;
    this.disk.crash(kind);
    this.store.crash(kind);
    this.network.crash(inc, kind);
  }

  /** Replaces the disk by an empty one. The machine must be down. */
  replaceDisk(): void {
    invariant(this.inc === undefined, 'disks-are-replaced-while-down', () => this.name);
    this.note('new disk', '');
    this.disk.replace();
    this.store.replace();
  }

  /** Suspends the process, like SIGSTOP or a long GC pause. The network, the disk and the clocks keep running. */
  pause(): void {
    if (this.inc?.state !== 'running') return;
    this.note('pause', '');
    this.inc.state = 'suspended';
  }

  /** Resumes a suspended process. Everything that became due in the meantime happens now, in order. */
  resume(): void {
    if (this.inc?.state !== 'suspended') return;
    this.note('resume', '');
    this.inc.state = 'running';
    for (const run of this.inc.takeDeferred()) this.time.schedule(0, this.inc, run);
  }

  private portsOf(inc: Incarnation): NodePorts {
    const { time, clock } = this;
    const life = `${this.name}#${inc.number}`;
    const timers = simTimers(time, clock, life, inc);
    const store = this.store.port(inc);
    const log = this.logOf();
    const processor = (inc.processor = new Processor(time, inc));
    const ownClock = { monotonicUs: () => clock.monotonicUs() + processor.aheadUs, wallMs: () => clock.wallMs() };
    return {
      clock: ownClock,
      scheduler: new Scheduler({ clock: ownClock, timers, log }),
      compute: (us) => processor.charge(us),
      timers,
      random: time.draws('host', life),
      disk: this.disk.port(inc),
      store,
      pointStore: withSlowRanges(store, timers, time.draws('ranges', life)),
      transport: this.network.port(inc),
      log,
      probes: time.probes,
    };
  }

  private logOf(): Log {
    const { time, name } = this;
    const write =
      (level: string) =>
      (message: string, fields?: LogFields): void => {
        time.trace.mixText(message);
        for (const field in fields) mixField(time.trace, fields[field]);
        time.trace.line(time.now, time.events, name, level, fields === undefined ? message : { message, ...fields });
      };
    return { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') };
  }

  private note(kind: string, detail: unknown): void {
    const { time } = this;
    time.trace.mixText(kind);
    time.trace.line(time.now, time.events, this.name, kind, detail);
  }
}

function mixField(trace: Trace, value: LogFields[string]): void {
  if (typeof value === 'number') trace.mix(value);
  else if (value !== undefined) trace.mixText(String(value));
}
