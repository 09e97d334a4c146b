import { Worker } from 'node:worker_threads';

/** Interval between an executor's liveness checks of its parent worker. */
const POLL_MS = 250;

/**
 * Source code of a watchdog thread, which kills this executor if its worker dies. The main thread cannot do this, because user code may
 * block it forever.
 */
const WATCH = `
const { workerData } = require('node:worker_threads');
setInterval(() => {
  if (process.ppid === workerData.daemon) return;
  try { process.kill(-process.pid, 'SIGKILL'); } catch { process.kill(process.pid, 'SIGKILL'); }
}, workerData.pollMs);
`;

/**
 * Starts a watchdog thread that kills this executor and its children when the parent worker dies.
 * @param daemon the worker's process id
 */
export function startWatchdog(daemon: number): void {
  const thread = new Worker(WATCH, { eval: true, workerData: { daemon, pollMs: POLL_MS }, env: {}, execArgv: [] });
  thread.unref();
}
