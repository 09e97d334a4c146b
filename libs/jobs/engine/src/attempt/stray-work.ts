// Work that a user's function has started and not awaited could emit after the end of its task, and that result would be lost.
// An async hook marks each promise, timer, request and connection that user code creates, directly or in a callback.
//
// A single timer, a request and a lookup will end, so the task waits for them. An interval, a connection and a promise may last for ever
// and be harmless, like an idle pool or the cancelled timeout of a `Promise.race`. For those, a garbage collection shows whether the
// promise can still be settled, and whether anything still holds an `emit`.
import { createHook, executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Time for which a task waits for the work of a synchronous function, and for leftovers that are no proof of a missing `await`. */
export const STRAY_WAIT_MS = 1_000;
const POLL_MS = 10;
/** Number of timers, or of callbacks, at which the ended ones are first removed. */
const PRUNE_MIN = 1_024;

const OWNER = Symbol('owner');

interface Resource {
  [OWNER]?: StrayWork;
}

/** Timer with two fields for which Node.js has no accessor. */
type Timer = NodeJS.Timeout & { readonly _destroyed: boolean; readonly _repeat: number | null };

type TimerKind = 'single' | 'repeating' | 'unreferenced';

/** Lists of Node.js. `getActiveResourcesInfo` has only the kinds of these objects, which say nothing about their owner. */
interface ActiveResources {
  _getActiveRequests(): Resource[];
  _getActiveHandles(): (Resource & { readonly _handle?: Resource | null; readonly _isStdio?: boolean })[];
}

/** Tracks the unfinished work of the user's functions during one attempt. */
export class StrayWork {
  /** Object that each `Call` holds. After `drain` has dropped it here, it lives only as long as something can call an `emit`. */
  callMark: object | undefined = {};
  private readonly weakCallMark = new WeakRef(this.callMark!);
  /** Code that is on the stack. If undefined, the current callback belongs to the code that created it. */
  private running: 'user' | 'engine' | undefined = undefined;
  private isTracking = false;
  /** True once user code has created anything but a promise. */
  private hasResources = false;
  /** Promises of `then` and `await` whose callbacks have not run yet, by async id. Most run soon, and never need a costly `WeakRef`. */
  private readonly callbacks = new Map<number, object>();
  private callbacksMax = PRUNE_MIN;
  private readonly timers = new Set<Timer>();
  private timersMax = PRUNE_MIN;
  private services = 0;
  private readonly hook = createHook({
    init: (id, type, triggerId, resource) => this.created(id, type, triggerId, resource),
    promiseResolve: (id) => this.callbacks.delete(id),
  });

  /** Number of callbacks of user code that wait for a promise. */
  get callbackCount(): number {
    return this.callbacks.size;
  }

  /** Marks the start of a user's function. */
  enter(): void {
    this.running = 'user';
    if (this.isTracking) return;
    this.isTracking = true;
    this.hook.enable();
  }

  /** Marks the return of a user's function. */
  leave(): void {
    this.running = undefined;
  }

  /** Runs code of the engine that user code has called. The timers and connections of that code are not the user's. */
  asEngine<T>(work: () => T): T {
    const { running } = this;
    this.running = 'engine';
    try {
      return work();
    } finally {
      this.running = running;
    }
  }

  /** Runs a request of the engine for user code. The request is unfinished work until it ends. */
  async serve<T>(request: () => Promise<T>): Promise<T> {
    this.services++;
    try {
      return await this.asEngine(request);
    } finally {
      this.services--;
    }
  }

  /**
   * Waits until user code can emit no more, and returns the kind of work that has not ended in time, if any.
   * @param patienceMs time limit for an asynchronous function; undefined for a synchronous one
   * @param check callback for each round, which may throw
   */
  async drain(patienceMs: number | undefined, check: () => void): Promise<string | undefined> {
    // A turn of the event loop would end the fake timers of a user's test.
    if (!this.hasResources && this.callbacks.size === 0 && this.services === 0) return undefined;
    this.callMark = undefined;
    for (let ms = 0, collectMs = 0; ; ms += POLL_MS) {
      this.pruneCallbacks();
      // A weak reference keeps its target alive until the end of the turn in which it was used.
      await nextTurn();
      if (ms >= collectMs && this.finiteWork() === undefined) {
        collectGarbage();
        this.pruneCallbacks();
        collectMs = ms + Math.min(ms + POLL_MS, STRAY_WAIT_MS);
      }
      check();
      const work = this.finiteWork() ?? this.openEndedWork(patienceMs);
      // A client from top-level code may still call back, or a variable may merely hold the last record.
      const isQuiet = this.callbacks.size === 0 && !this.mayEmit;
      if (work === undefined && (isQuiet || ms >= STRAY_WAIT_MS)) return undefined;
      if (work !== undefined && ms >= (patienceMs ?? STRAY_WAIT_MS)) return work;
      await sleep(POLL_MS);
    }
  }

  /** Stops tracking. An enabled hook slows every promise of the process. */
  close(): void {
    this.hook.disable();
    this.timers.clear();
    this.callbacks.clear();
  }

  private created(id: number, type: string, triggerId: number, resource: Resource): void {
    const { running } = this;
    if (running === undefined ? (executionAsyncResource() as Resource)[OWNER] !== this : running !== 'user') return;
    resource[OWNER] = this;
    if (type !== 'PROMISE') this.hasResources = true;
    if (type === 'Timeout') this.addTimer(resource as Timer);
    // The trigger of a promise from `then` or `await` is the promise for which it waits.
    else if (type === 'PROMISE' && triggerId !== executionAsyncId()) this.addCallback(id, resource);
  }

  private addCallback(id: number, promise: object): void {
    if (this.callbacks.size >= this.callbacksMax) this.pruneCallbacks();
    this.callbacks.set(id, promise);
  }

  /** Drops the callbacks that were garbage collected, and lets the collector take the others. */
  private pruneCallbacks(): void {
    for (const [id, held] of this.callbacks) {
      if (!(held instanceof WeakRef)) this.callbacks.set(id, new WeakRef(held));
      else if (held.deref() === undefined) this.callbacks.delete(id);
    }
    this.callbacksMax = Math.max(PRUNE_MIN, 2 * this.callbacks.size);
  }

  private addTimer(timer: Timer): void {
    if (this.timers.size >= this.timersMax) {
      for (const each of this.timers) if (each._destroyed) this.timers.delete(each);
      this.timersMax = Math.max(PRUNE_MIN, 2 * this.timers.size);
    }
    this.timers.add(timer);
  }

  private finiteWork(): string | undefined {
    if (this.services > 0) return 'a lookup';
    if (this.hasTimer('single')) return 'a timer';
    const requests = (process as unknown as ActiveResources)._getActiveRequests();
    return requests.some((request) => request[OWNER] === this) ? 'a request for a file or the network' : undefined;
  }

  /** Returns the work that need not end, if something depends on it. */
  private openEndedWork(patienceMs: number | undefined): string | undefined {
    const isAwaited = this.callbacks.size > 0;
    const { mayEmit } = this;
    if (mayEmit && this.hasTimer('unreferenced')) return 'a timer';
    const hasHandle = this.hasHandle();
    if (!hasHandle && !this.hasTimer('repeating')) return isAwaited && mayEmit ? 'a promise' : undefined;
    const isNeeded = isAwaited || mayEmit || (patienceMs === undefined && hasHandle);
    return isNeeded ? 'a connection, a process or an interval' : undefined;
  }

  private get mayEmit(): boolean {
    return this.weakCallMark.deref() !== undefined;
  }

  private hasTimer(kind: TimerKind): boolean {
    return [...this.timers].some((timer) => !timer._destroyed && kindOf(timer) === kind);
  }

  /** Reports whether user code has a connection or a child process in use. A pool may have opened it during an earlier attempt. */
  private hasHandle(): boolean {
    const handles = (process as unknown as ActiveResources)._getActiveHandles();
    // The first `console.log` of a process opens its standard output.
    const owners = handles.filter(({ _isStdio }) => _isStdio !== true).map((it) => (it._handle ?? it)[OWNER]);
    return owners.some((owner) => owner === this || (owner !== undefined && this.callbacks.size > 0));
  }
}

function kindOf(timer: Timer): TimerKind {
  if (!timer.hasRef()) return 'unreferenced';
  return timer._repeat === null ? 'single' : 'repeating';
}

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('globalThis.gc?.()');
}
