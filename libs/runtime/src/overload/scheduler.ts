import type { Clock, Timers } from '../time/clock';
import type { SynodError } from '../errors';
import type { Log } from '../telemetry/log';
import { LaneWindow } from './lane-window';
import { RoundRobin } from './round-robin';
import { Shedding } from './shedding';
import { ABANDONED, type Lane, SHED, type Task } from './task';

/** Callbacks of a request that waits. Exactly one of them is called, once. They must not throw. */
export interface Starter {
  start(): void;
  refuse(error: SynodError): void;
}

interface Waiter {
  /** Absent for the node's own work, which is never dropped. */
  readonly task: Task | undefined;
  /** Request to which the time of a long slice is charged. */
  readonly payer?: Task | undefined;
  readonly starter: Starter;
  readonly sinceUs: number;
}

/** Size of the requests that may wait for their start in one lane. A connection with no waiting request may exceed it, up to its double. */
const QUEUED_BYTES_MAX = 32 << 20;
/** Maximum number of slices in one turn. */
const STEPS_MAX = 128;
/** Number of paused reads at which no further long work begins. Each holds a snapshot and a part of its answer. */
const PAUSED_MAX = 16;
/** Number of range reads that wait for the disk, at which no further long work begins. They keep all reading threads busy. */
const DISK_WAITS_MAX = 4;

class LaneState {
  readonly starts = new RoundRobin<unknown, Waiter>();
  readonly slices = new RoundRobin<unknown, Waiter>();
  queuedBytes = 0;
  /** Time that queued work has taken in this turn. */
  spentUs = 0;
  /** Number of the lane's reads that wait for the disk. */
  diskWaitCount = 0;

  constructor(
    /** Processor time in each turn. */
    readonly budgetUs: number,
    readonly window: LaneWindow,
  ) {}

  get canStart(): boolean {
    return this.starts.size > 0 && this.window.hasRoom;
  }

  /** Number of steps that the lane could use now. */
  get steps(): number {
    if (this.diskWaitCount >= DISK_WAITS_MAX) return 0;
    return this.slices.size + Number(this.canStart);
  }
}

/**
 * Shares the processor of one node among its requests. Invariant `turns-stay-short`: each lane has a budget for each turn of the event
 * loop. Paxos, lease renewals and timestamps do not pass the scheduler, so they wait for one short turn at most.
 *
 *   1. admit   A request starts at once if its lane has time and room. It is refused at once if its connection has a standing queue.
 *   2. start   Otherwise it waits, and connections take turns. It is dropped if its caller leaves, or if it has waited too long.
 *   3. slice   Running work asks again before each piece that costs processor time, and is dropped by the same rules.
 *
 * Source: Nichols & Jacobson, "Controlling Queue Delay", 2012: the age of a queue shows an overload, and its length does not.
 */
export class Scheduler {
  readonly shedding: Shedding;
  /** Number of requests that were dropped because their callers had left. */
  abandoned = 0;
  private readonly lanes: Readonly<Record<Lane, LaneState>>;
  private readonly paused: LaneState;
  private readonly inOrder: readonly LaneState[];
  /** Time of the first request since the last turn ended; undefined while no end of a turn is scheduled. */
  private turnStartUs: number | undefined;
  /** Lane of the latest step, and the time at which that step began. */
  private stepped: { readonly lane: LaneState; readonly atUs: number } | undefined;
  private hasSteps = false;
  /** Task whose long slice is running, and the start of that slice. */
  private sliced: { readonly task: Task; readonly atUs: number } | undefined;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log }) {
    this.shedding = new Shedding(ports);
    const laneOf = (budgetUs: number, bytesMax: number): LaneState =>
      new LaneState(budgetUs, new LaneWindow(bytesMax, ports.clock));
    this.lanes = { read: laneOf(8_000, 16 << 20), write: laneOf(8_000, 4 << 20), long: laneOf(4_000, 32 << 20) };
    this.paused = laneOf(4_000, 0);
    this.inOrder = [this.lanes.read, this.lanes.write, this.paused, this.lanes.long];
  }

  /** Returns the number of requests that wait for their start or for a slice. */
  waitingIn(lane: Lane): number {
    return this.lanes[lane].starts.size + this.lanes[lane].slices.size;
  }

  /** Starts a request now or later, or refuses it. The caller must `finish` a request that has started. */
  admit(task: Task, starter: Starter): void {
    const lane = this.lanes[task.lane];
    const nowUs = this.ports.clock.monotonicUs();
    if (isBacklogged(lane, task, nowUs)) return starter.refuse(SHED);
    if (lane.starts.size === 0 && lane.window.hasRoom && this.hasTime(lane, nowUs)) {
      lane.window.start(task);
      return starter.start();
    }
    lane.queuedBytes += task.bytes;
    lane.starts.push(task.flow, { task, starter, sinceUs: nowUs });
    this.stepLater();
  }

  /** Reports whether `admit` would refuse a request at once. */
  refuses(task: Pick<Task, 'lane' | 'flow' | 'patienceUs'>): boolean {
    return isBacklogged(this.lanes[task.lane], task, this.ports.clock.monotonicUs());
  }

  /** Admits a request only if nothing waits in its lane. This saves the caller the callbacks of `admit`. */
  startsNow(task: Task): boolean {
    const lane = this.lanes[task.lane];
    const isFree =
      lane.starts.size + lane.slices.size === 0 &&
      lane.window.hasRoom &&
      this.hasTime(lane, this.ports.clock.monotonicUs());
    if (isFree) lane.window.start(task);
    return isFree;
  }

  /** Returns the size of the requests that may run at once in a lane; undefined if a further request could start. */
  windowIfFull(lane: Lane): number | undefined {
    const { window, starts } = this.lanes[lane];
    return window.hasRoom && starts.size === 0 ? undefined : window.bytes;
  }

  finish(task: Task): void {
    const lane = this.lanes[task.lane];
    lane.window.finish(task, lane.starts.size);
    if (lane.canStart) this.stepLater();
  }

  /** Implements `Work.slice` for a request. */
  slice(task: Task, name = task.lane): Promise<void> | undefined {
    const lane = this.lanes[name];
    // Long work always gets a step of its own. It awaits its rows, so many pieces would pass this check before any had used time.
    const isFree = name !== 'long' && lane.slices.size === 0 && this.hasTime(lane, this.ports.clock.monotonicUs());
    return isFree && !task.isAbandoned() ? undefined : this.enqueue(lane, task, name === 'long' ? task : undefined);
  }

  /** Returns the time that the long slices of a task have taken, with the one that is running. */
  slicedUsOf(task: Task, nowUs: number): number {
    return (task.slicedUs ?? 0) + (this.sliced?.task === task ? nowUs - this.sliced.atUs : 0);
  }

  /** Waits for the next slice of long work that cannot be dropped: a digest, a copy, or a read that the store has interrupted. */
  readonly pause = (): Promise<void> => this.enqueue(this.paused, undefined, this.sliced?.task);

  /**
   * Waits for the disk on behalf of a range read. Its slice has ended early, so without this count all queued pages would begin. They
   * would then queue for the disk, where none can be dropped. A request goes on in a new slice, so that its time is counted.
   */
  readonly awaitDisk = (read: Promise<void>): Promise<void> => {
    this.lanes.long.diskWaitCount++;
    const payer = this.sliced?.task;
    const ended = read.finally(() => {
      this.lanes.long.diskWaitCount--;
      this.stepLater();
    });
    return payer === undefined ? ended : ended.then(() => this.enqueue(this.paused, undefined, payer));
  };

  private enqueue(lane: LaneState, task: Task | undefined, payer: Task | undefined): Promise<void> {
    return new Promise((start, refuse) => {
      const waiter = { task, payer, starter: { start, refuse }, sinceUs: this.ports.clock.monotonicUs() };
      lane.slices.push(task?.flow ?? waiter, waiter);
      this.stepLater();
    });
  }

  private hasTime({ budgetUs }: LaneState, nowUs: number): boolean {
    if (this.turnStartUs !== undefined) return nowUs - this.turnStartUs < budgetUs;
    this.turnStartUs = nowUs;
    this.ports.timers.after(0, this.endTurn);
    return true;
  }

  private readonly endTurn = (): void => {
    this.turnStartUs = undefined;
  };

  /**
   * Schedules the steps of the next turn. Each step is a callback of its own, because all promise jobs run between two callbacks. The time
   * from one step to the next is therefore the whole cost of a slice.
   */
  private stepLater(): void {
    if (this.hasSteps) return;
    const wanted = this.inOrder.reduce((sum, { steps }) => sum + Math.min(STEPS_MAX, steps), 0);
    if (wanted === 0) return;
    this.hasSteps = true;
    for (let count = 0; count < wanted; count++) this.ports.timers.after(0, this.step);
    this.ports.timers.after(0, this.endSteps);
  }

  private readonly step = (): void => {
    const atUs = this.ports.clock.monotonicUs();
    this.endSlice(atUs);
    // A slice counts for a minimum, so that cheap slices of one lane cannot take the steps of the next.
    if (this.stepped !== undefined)
      this.stepped.lane.spentUs += Math.max(atUs - this.stepped.atUs, this.stepped.lane.budgetUs / STEPS_MAX);
    const lane = this.inOrder.find(({ steps, spentUs, budgetUs }) => steps > 0 && spentUs < budgetUs);
    this.stepped = lane && { lane, atUs };
    if (lane === undefined || (lane === this.lanes.long && this.paused.steps >= PAUSED_MAX)) return;
    this.startWaiting(lane, atUs);
    const next = lane.slices.take((waiter) => this.drops(waiter, atUs));
    if (next?.payer !== undefined) this.sliced = { task: next.payer, atUs };
    next?.starter.start();
  };

  private endSlice(nowUs: number): void {
    if (this.sliced !== undefined) this.sliced.task.slicedUs = this.slicedUsOf(this.sliced.task, nowUs);
    this.sliced = undefined;
  }

  private readonly endSteps = (): void => {
    this.endSlice(this.ports.clock.monotonicUs());
    for (const lane of this.inOrder) lane.spentUs = 0;
    this.stepped = undefined;
    this.hasSteps = false;
    this.stepLater();
  };

  /** Starts as many requests together as the lane allows, so that they share their rounds to a majority. */
  private startWaiting(lane: LaneState, atUs: number): void {
    const leaves = (waiter: Waiter): boolean => {
      lane.queuedBytes -= waiter.task?.bytes ?? 0;
      return this.drops(waiter, atUs);
    };
    while (lane.canStart && lane.spentUs + this.ports.clock.monotonicUs() - atUs < lane.budgetUs) {
      const waiter = lane.starts.take(leaves);
      if (waiter?.task !== undefined) lane.window.start(waiter.task);
      waiter?.starter.start();
    }
  }

  /** Refuses a waiter whose work would be in vain, and reports whether it did (invariant `no-work-for-callers-who-left`). */
  private drops({ task, starter, sinceUs }: Waiter, nowUs: number): boolean {
    if (task === undefined) return false;
    const isAbandoned = task.isAbandoned();
    if (!isAbandoned && nowUs - sinceUs <= task.patienceUs) return false;
    if (isAbandoned) this.abandoned++;
    starter.refuse(isAbandoned ? ABANDONED : SHED);
    return true;
  }
}

/** Reports whether a new request would only lengthen a queue that its connection cannot clear in time. */
function isBacklogged(
  { starts, slices, queuedBytes }: LaneState,
  { flow, patienceUs }: Pick<Task, 'flow' | 'patienceUs'>,
  nowUs: number,
): boolean {
  if (starts.size + slices.size === 0) return false;
  const unstarted = starts.oldestOf(flow);
  if (queuedBytes >= (unstarted === undefined ? 2 : 1) * QUEUED_BYTES_MAX) return true;
  const sinceUs = Math.min(unstarted?.sinceUs ?? nowUs, slices.oldestOf(flow)?.sinceUs ?? nowUs);
  return nowUs - sinceUs > patienceUs / 2;
}
