import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Synod } from '@synod/sdk';
import { table } from '../measure';
import { fill } from '../store/keys';
import type { SynodCluster } from '../store/synod-cluster';
import { usageOf } from '../store/system';
import { DATA } from './contenders';

// Costs that must not grow with the number of workers, or with the length of a queue.

export const FLEET_ROW = 'CPU ms for a message with 50 workers';
export const LENGTH_ROW = 'ms with 100,000 messages';
const ROUNDS = 3;
const FLEET = 50;
const CONCURRENCY = 10;
const LONE_MESSAGES = 100;
const BURSTS = 5;
const BURST_MESSAGES = 400;
/** Pause in which the acknowledgements end. */
const PAUSE_MS = 10;
const START_MS = 500;
const CALLS = 20;
const FILL_BATCH = 500;

type Costs = Readonly<Record<string, number>>;

/** Each worker has a connection of its own. The processor time is that of this process and of all nodes. */
export async function fleetTable(cluster: SynodCluster): Promise<string> {
  const { synod, endpoints } = cluster;
  const cpuMs = (): number => [...usageOf(cluster).cpuUs.values()].reduce((sum, us) => sum + us, 0) / 1_000;
  const connections = await Promise.all(Array.from({ length: FLEET }, () => connect({ endpoints })));
  const measure = async (count: number): Promise<Costs> => {
    const queue = `${count} workers`;
    let onStart = (): void => undefined;
    const workers = connections
      .slice(0, count)
      .map(({ queues }) => queues.work(queue, { concurrency: CONCURRENCY }, () => onStart()));
    const costOf = async (bursts: number, messages: number): Promise<number> => {
      const beforeMs = cpuMs();
      for (let burst = 0; burst < bursts; burst++) {
        let left = messages;
        const started = new Promise<void>((resolve) => (onStart = () => --left === 0 && resolve()));
        await Promise.all([started, ...Array.from({ length: messages }, () => synod.queues.enqueue(queue, DATA))]);
        await sleep(PAUSE_MS);
      }
      return (cpuMs() - beforeMs) / bursts / messages;
    };
    await sleep(START_MS);
    const costs = { lone: await costOf(LONE_MESSAGES, 1), 'in a burst': await costOf(BURSTS, BURST_MESSAGES) };
    await Promise.all(workers.map((worker) => worker.close()));
    return costs;
  };
  try {
    return await compare(FLEET_ROW, [1, FLEET], measure);
  } finally {
    await Promise.all(connections.map((connection) => connection.close()));
  }
}

export async function lengthTable({ synod }: SynodCluster): Promise<string> {
  const { queues } = synod;
  const lengths = [1_000, 100_000] as const;
  for (const length of lengths) await fillQueue(synod, `of ${length}`, length);
  return compare(LENGTH_ROW, lengths, async (length) => {
    const queue = `of ${length}`;
    const costs = { 'cancel by id': 0, count: 0, 'start of a worker': 0 };
    const time = async (name: keyof typeof costs, call: () => Promise<unknown>): Promise<void> => {
      const startMs = performance.now();
      await call();
      costs[name] += (performance.now() - startMs) / CALLS;
    };
    for (let call = 0; call < CALLS; call++) {
      await queues.enqueue(queue, DATA, { id: 'last' });
      await time('cancel by id', () => queues.cancel(queue, 'last'));
      await time('count', () => queues.counts(queue));
      let onStart = (): void => undefined;
      const worker = queues.work(queue, () => onStart());
      await time('start of a worker', () => new Promise<void>((resolve) => (onStart = resolve)));
      await worker.close();
    }
    return costs;
  });
}

export function fillQueue(synod: Synod, queue: string, length: number): Promise<unknown> {
  const enqueueBatch = (): Promise<void> =>
    synod.transaction((tx) =>
      Promise.resolve(Array.from({ length: FILL_BATCH }).forEach(() => tx.enqueue(queue, DATA))),
    );
  return fill(length / FILL_BATCH, enqueueBatch, 2);
}

/** Measures two sizes in turns, after a round of warm-up, and returns a table of the medians. */
async function compare(
  title: string,
  sizes: readonly [number, number],
  measure: (size: number) => Promise<Costs>,
): Promise<string> {
  const rounds: (readonly [Costs, Costs])[] = [];
  for (let round = 0; round <= ROUNDS; round++) rounds.push([await measure(sizes[0]), await measure(sizes[1])]);
  const median = (name: string, side: 0 | 1): number =>
    rounds
      .slice(1)
      .map((round) => round[side][name] ?? NaN)
      .sort((a, b) => a - b)[ROUNDS >> 1] ?? NaN;
  const rows = Object.keys(rounds[0]?.[0] ?? {}).map((name) => {
    const [small, large] = [median(name, 0), median(name, 1)];
    return [name, ...[small, large, large / small].map((value) => value.toFixed(2))];
  });
  return table([[title, ...sizes.map(String), 'ratio'], ...rows]);
}
