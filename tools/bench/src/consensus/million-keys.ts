import { setTimeout as pause } from 'node:timers/promises';
import { fillCall } from './calls';
import { Http2Load } from './http2-load';
import type { Trio } from './trio';

const KEYS = 1_000_000;
/** Maximum number of operations in one transaction of the etcd API. */
const BATCH = 128;
const INFLIGHT = 32;
const PROBE_MS = 20;
/** Pause after loading, so that the server can compact its memory and flush to disk. */
const SETTLE_MS = 10_000;

export interface MillionKeys {
  readonly keysPerSecond: number;
  /** Anonymous memory of the largest member process, in bytes. */
  readonly memoryBytes: number;
  /** Startup time of a follower, measured until it serves its first linearizable read. */
  readonly startMs: number;
}

/** Loads a million keys. Measures the load rate, the memory, and the time that a follower needs to restart. */
export async function millionKeys(trio: Trio): Promise<MillionKeys> {
  const leader = await trio.leader();
  const load = new Http2Load(leader, INFLIGHT);
  const startedAt = performance.now();
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < KEYS) {
      const first = next;
      next += BATCH;
      await load.call(fillCall(first, Math.min(BATCH, KEYS - first)));
    }
  };
  await Promise.all(Array.from({ length: INFLIGHT }, worker));
  const keysPerSecond = KEYS / ((performance.now() - startedAt) / 1000);
  load.close();
  await pause(SETTLE_MS);
  const memoryBytes = Math.max(...trio.memoryBytes());
  const follower = trio.addresses.find((address) => address !== leader) ?? leader;
  await trio.stop(follower, 'SIGTERM');
  const restartedAt = performance.now();
  trio.restart(follower);
  while (!(await trio.serves(follower))) await pause(PROBE_MS);
  return { keysPerSecond, memoryBytes, startMs: performance.now() - restartedAt };
}
