import { randomUUID } from 'node:crypto';
import type { Synod } from '@synod/sdk';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { PgBoss } from 'pg-boss';

const HOST = '127.0.0.1';
/** Shortest interval that pg-boss accepts. */
const POLLING_SECONDS = 0.5;
export const DATA = { to: 'ada@example.com', text: 'x'.repeat(64) };
const LARGE_DATA = { ...DATA, text: 'x'.repeat(2_000) };

/** A `large` message has 2 KB of data, and an id. */
type Size = 'plain' | 'large';

/** One queue of a system under test. */
export interface BenchQueue {
  enqueue(): Promise<unknown>;
  /** Starts a worker that calls `started` for each message. Returns a function that drains it. */
  work(concurrency: number, started: () => void): Promise<() => Promise<void>>;
  close?(): Promise<unknown>;
}

export function synodQueue({ queues }: Synod, name: string, size: Size = 'plain'): BenchQueue {
  return {
    enqueue: () =>
      size === 'plain' ? queues.enqueue(name, DATA) : queues.enqueue(name, LARGE_DATA, { id: randomUUID() }),
    work: (concurrency, started) => {
      const worker = queues.work(name, { concurrency }, started);
      return Promise.resolve(() => worker.close());
    },
  };
}

/** Completed jobs are deleted, as they are in Synod. */
export function bullQueue(port: number, name: string, size: Size = 'plain'): BenchQueue {
  const connection = new Redis(port, HOST, { maxRetriesPerRequest: null });
  const own = new Redis(port, HOST);
  const queue = new Queue(name, { connection: own, defaultJobOptions: { removeOnComplete: true } });
  return {
    enqueue: () =>
      size === 'plain' ? queue.add('message', DATA) : queue.add('message', LARGE_DATA, { jobId: randomUUID() }),
    work: (concurrency, started) => {
      const worker = new Worker(name, () => Promise.resolve(started()), { connection, concurrency });
      return Promise.resolve(() => worker.close());
    },
    close: () => queue.close().then(() => Promise.all([connection.quit(), own.quit()])),
  };
}

/** @param batchSize number of messages that one poll takes; by default the concurrency */
export async function bossQueue(port: number, name: string, batchSize?: number): Promise<BenchQueue> {
  const boss = await new PgBoss({ host: HOST, port, user: 'postgres', max: 34 }).start();
  await boss.createQueue(name);
  return {
    enqueue: () => boss.send(name, DATA),
    work: async (concurrency, started) => {
      const options = { batchSize: batchSize ?? concurrency, pollingIntervalSeconds: POLLING_SECONDS };
      await boss.work(name, options, (jobs) => Promise.resolve(jobs.forEach(() => started())));
      return () => boss.offWork(name);
    },
    close: () => boss.stop({ graceful: false }),
  };
}
