// @ts-check
// Timers of the SDK's bundle. The bundler puts them in place of the global ones, also in gRPC's code. An application's test may fake the
// global timers, and a callback that the client had handed to a fake one would never run.
import timers from 'node:timers';

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = timers;

/**
 * @param {(...args: unknown[]) => void} run
 * @param {unknown[]} args
 */
function soon(run, ...args) {
  void Promise.resolve().then(() => run(...args));
}

// No module has the real `nextTick`. A fake one that is already installed shows by its clock.
const found = Reflect.get(globalThis.process, 'nextTick');
const nextTick = 'clock' in found ? soon : found;

export { nextTick as 'process.nextTick', soon as queueMicrotask };
