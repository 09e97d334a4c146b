// Work that a user's function has started and not awaited could emit after the end of its task, where nobody hears it.
// An async hook marks each promise, timer, request and connection that user code creates, directly or in a callback.
import { createHook, executionAsyncId, executionAsyncResource } from 'node:async_hooks';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Time for which a task waits for work that need not end, such as a `setInterval` timer, or that its function had no way to await. */
export const STRAY_WAIT_MS = 1_000;
const POLL_MS = 10;
/** Number of timers at which the ended ones are first removed from the set. */
const TIMERS_MIN = 1_024;
/** Number of waiting callbacks beyond which no more are listed. Each cancelled timeout of a `Promise.race` leaves one for ever. */
const CALLBACKS_MAX = 2 ** 20;

const OWNER = Symbol('owner');

interface Resource {
  [OWNER]?: StrayWork;
}

/** Timer with two fields for which Node.js has no accessor. */
type Timer = NodeJS.Timeout & { readonly _destroyed: boolean; readonly _repeat: number | null };

/** Lists of Node.js. `getActiveResourcesInfo` has only the kinds of these objects, which say nothing about their owner. */
interface ActiveResources {
  _getActiveRequests(): Resource[];
  _getActiveHandles(): (Resource & { readonly _handle?: Resource | null })[];
}

/** Tracks the unfinished work of the user's functions during one attempt. */
export class StrayWork {
  /** Code that is on the stack. If undefined, the current callback belongs to the code that created it. */
  private running: 'user' | 'engine' | undefined = undefined;
  private isTracking = false;
  /** True once user code has created anything but a promise. */
  private hasResources = false;
  /** Async ids of the callbacks of `then` and `await` that have not run yet. */
  private readonly callbacks = new Set<number>();
  private readonly timers = new Set<Timer>();
  private timersMax = TIMERS_MIN;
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
   * @param patienceMs time limit for an asynchronous function, which may rightly leave the timer of a race behind, and keep an idle
   * connection; undefined for a synchronous one
   * @param check callback for each round, which may throw
   */
  async drain(patienceMs: number | undefined, check: () => void): Promise<string | undefined> {
    // A turn of the event loop would end the fake timers of a user's test.
    if (!this.hasResources && this.callbacks.size === 0 && this.services === 0) return undefined;
    for (let ms = 0; ; ms += POLL_MS) {
      await nextTurn();
      check();
      const [hasInterval, hasHandle] = [this.hasTimer('repeating'), this.hasHandle()];
      const isAwaited = this.callbacks.size > 0;
      // An interval or a connection may last for ever. It is work only if something depends on it.
      const isBusy = isAwaited ? hasInterval || hasHandle : hasHandle && patienceMs === undefined;
      const work = this.finiteWork() ?? (isBusy ? 'a connection, a process or an interval' : undefined);
      if (work === undefined && (ms >= STRAY_WAIT_MS || !(isAwaited || hasInterval || hasHandle))) return undefined;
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
    else if (type === 'PROMISE' && triggerId !== executionAsyncId() && this.callbacks.size < CALLBACKS_MAX)
      this.callbacks.add(id);
  }

  private addTimer(timer: Timer): void {
    if (this.timers.size >= this.timersMax) {
      for (const each of this.timers) if (each._destroyed) this.timers.delete(each);
      this.timersMax = Math.max(TIMERS_MIN, 2 * this.timers.size);
    }
    this.timers.add(timer);
  }

  private finiteWork(): string | undefined {
    if (this.services > 0) return 'a lookup';
    if (this.hasTimer('single')) return 'a timer';
    const requests = (process as unknown as ActiveResources)._getActiveRequests();
    return requests.some((request) => request[OWNER] === this) ? 'a request for a file or the network' : undefined;
  }

  private hasTimer(kind: 'single' | 'repeating'): boolean {
    const repeats = kind === 'repeating';
    return [...this.timers].some(
      (timer) => !timer._destroyed && timer.hasRef() && (timer._repeat !== null) === repeats,
    );
  }

  /** Reports whether user code has a connection or a child process in use. A pool may have opened it during an earlier attempt. */
  private hasHandle(): boolean {
    const handles = (process as unknown as ActiveResources)._getActiveHandles();
    const owners = handles.map((handle) => (handle._handle ?? handle)[OWNER]);
    return owners.some((owner) => owner === this || (owner !== undefined && this.callbacks.size > 0));
  }
}
