// The globals of Node that the simulated code uses. The build imports them into every file that names them.
export { Buffer } from 'buffer/index.js';

const callbacks: (() => void)[] = [];
const channel = new MessageChannel();
channel.port1.onmessage = () => callbacks.shift()?.();

/** Runs a callback in a task of its own. As in Node, all pending promise callbacks run between two such tasks. */
export function setImmediate(callback: () => void): void {
  callbacks.push(callback);
  channel.port2.postMessage(undefined);
}

const listeners = new Set<(reason: unknown) => void>();
globalThis.addEventListener('unhandledrejection', (event) => {
  event.preventDefault();
  for (const listener of listeners) listener(event.reason);
  // A browser reports a rejection late, perhaps after the simulation has paused. Only the code of a crashed node rejects on purpose.
  if (listeners.size === 0 && (event.reason as Error | undefined)?.name !== 'ProcessGone') reportError(event.reason);
});

export const process = {
  on: (_event: 'unhandledRejection', listener: (reason: unknown) => void): void => void listeners.add(listener),
  off: (_event: 'unhandledRejection', listener: (reason: unknown) => void): void => void listeners.delete(listener),
};
