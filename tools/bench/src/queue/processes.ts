import { type ChildProcess, fork } from 'node:child_process';
import { on } from 'node:events';
import path from 'node:path';
import type { System } from '../store/system';
import type { BenchQueue } from './contenders';

/** Queue of a worker process. `at` is the port of a Redis, or the endpoints of a cluster. */
export interface Target {
  readonly name: string;
  readonly at: number | readonly string[];
}

/** Returns a queue whose `work` starts a worker in each of `count` processes. */
export function inProcesses(
  producer: BenchQueue,
  target: Target,
  count: number,
): BenchQueue & Pick<System, 'processes'> {
  const children = Array.from({ length: count }, () =>
    fork(path.join(__dirname, 'queue-worker-main.js'), [JSON.stringify(target)]),
  );
  let onStart = (): void => undefined;
  for (const child of children)
    child.on('message', (message) => {
      for (let left = typeof message === 'number' ? message : 0; left > 0; left--) onStart();
    });
  const setAll = async (concurrency: number): Promise<void> => {
    await Promise.all(children.map((child) => setConcurrency(child, concurrency)));
  };
  return {
    enqueue: () => producer.enqueue(),
    work: async (concurrency, started) => {
      onStart = started;
      await setAll(concurrency);
      return () => setAll(0);
    },
    processes: () => children.map(({ pid = 0 }) => ({ role: 'workers', pid })),
    close: async () => {
      for (const child of children) child.kill();
      await producer.close?.();
    },
  };
}

async function setConcurrency(child: ChildProcess, concurrency: number): Promise<void> {
  child.send(concurrency);
  for await (const [message] of on(child, 'message', { close: ['exit'] })) if (message === 'ready') return;
  throw new Error('a worker process has ended');
}
