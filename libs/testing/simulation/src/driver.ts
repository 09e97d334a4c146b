import { asError } from './failure';

// Saved when the module loads, because a running world replaces the global function by a trap.
const nextTurn = setImmediate;

/** Number of simulation steps queued per turn of the real event loop. Larger values give no speedup. */
const STEPS_PER_TURN = 256;

/**
 * Strategy for draining pending promise callbacks between simulation steps.
 *
 * - `turning` (default): each step runs in a `setImmediate` callback.
 * - `frozen`: the simulation never yields to the event loop, so real I/O cannot complete.
 *
 * If the two modes give different traces, a node depends on a real file, socket or thread.
 */
export type Drain = 'turning' | 'frozen';

/**
 * Runs a simulation: calls `step` again and again until it returns false.
 * @param onUnhandled receives promise rejections that no node handles
 * @returns promise that rejects if `step` or `onUnhandled` throws
 */
export function drive(drain: Drain, step: () => boolean, onUnhandled: (reason: unknown) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    let done = false;
    const finish = (settle: () => void): void => {
      done = true;
      process.off('unhandledRejection', rejected);
      settle();
    };
    const guarded = (work: () => void): void => {
      try {
        work();
      } catch (error) {
        finish(() => reject(asError(error)));
      }
    };
    const rejected = (reason: unknown): void => {
      if (!done) guarded(() => onUnhandled(reason));
    };
    const one = (): void => {
      if (done) return; // The rest of a batch whose loop has ended.
      guarded(() => {
        if (!step()) finish(resolve);
      });
    };
    // Many runs end after a few steps, so the first batches are small.
    let steps = 8;
    const turn = (): void => {
      if (done) return;
      for (let index = 0; index < steps; index++) nextTurn(one);
      steps = Math.min(2 * steps, STEPS_PER_TURN);
      nextTurn(turn);
    };
    const freeze = (): void => {
      const drainNow = tickCallback();
      while (!done) {
        one();
        drainNow();
      }
    };
    process.on('unhandledRejection', rejected);
    // Always start from a callback of the event loop: inside a promise job, the microtask queue cannot be emptied.
    nextTurn(drain === 'turning' ? turn : () => guarded(freeze));
  });
}

/** Returns Node's internal `process._tickCallback`, which drains the microtask queue. */
function tickCallback(): () => void {
  const { _tickCallback: drainNow } = process as unknown as { readonly _tickCallback?: () => void };
  if (drainNow === undefined)
    throw new Error(`Node ${process.version} has no process._tickCallback; run without the frozen drain`);
  return drainNow;
}
