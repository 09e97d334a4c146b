import { setTimeout as sleep } from 'node:timers/promises';
import { type Contender, inTurns, type Sample, table, whole } from '../measure';
import { Comparison, type Side } from '../store/comparison';
import { startPostgres, startRedis } from '../store/peers';
import { startBothSettings } from '../store/synod-cluster';
import type { System } from '../store/system';
import { type BenchQueue, bossQueue, bullQueue, DATA, synodQueue } from './contenders';
import { fillQueue, FLEET_ROW, fleetTable, LENGTH_ROW, lengthTable } from './growth';
import { inProcesses, type Target } from './processes';

const AT_A_TIME = 32;
/** Number of messages by which the producers may be ahead of the worker. Each poll of pg-boss then finds a full batch. */
const LEAD_MAX = 2_000;
const BOSS_BATCH = 1_000;
/** Lead that keeps a queue nearly empty: one set of messages each for the producers, the leases and the handlers. */
const EMPTY_LEAD = 3 * AT_A_TIME;
/** Duration of the warm-up. V8 needs this long to optimize eight processes on two cores. */
const WARM_UP_SECONDS = 15;
/** Pause between two lone calls, in which the first one's acknowledgement ends. */
const LONE_PAUSE_MS = 10;
const PROCESSES = 10;
const PROCESSES_ROW = 'ten worker processes, an id and 2 KB';
const LATENCY_ROW = 'from enqueue to start';

/** Benchmarks the queues of Synod (three replicas) against BullMQ on one Redis that syncs every write, and pg-boss on one PostgreSQL. */
export async function queueArea(say: (text: string) => void, only: RegExp, waiting = 1_000_000): Promise<string> {
  const comparison = new Comparison(say, only);
  const [redis, postgres] = [await startRedis(), await startPostgres()];
  if (redis === undefined) say('without BullMQ: needs redis-server');
  if (postgres === undefined) say('without pg-boss: needs postgres (Debian: postgresql)');
  const clusters = await startBothSettings(say);
  const opened: BenchQueue[] = [];
  const side = (name: string, system: Side['system'], queue: BenchQueue, leadMax = LEAD_MAX): Side => {
    opened.push(queue);
    const flow = new Flow(queue, leadMax);
    return { name, system, load: (inflight, seconds) => flow.run(inflight, seconds) };
  };
  const onBoth = (queue: string): Side[] =>
    clusters.map((each) => side(each.name, each, synodQueue(each.synod, queue)));
  try {
    for (const { synod } of clusters)
      await new Flow(synodQueue(synod, 'warm-up'), LEAD_MAX).run(AT_A_TIME, WARM_UP_SECONDS);
    await comparison.run('32 at a time, against BullMQ', AT_A_TIME, [
      redis && side('BullMQ', redis, bullQueue(redis.port, 'flow')),
      ...onBoth('against BullMQ'),
    ]);
    await comparison.run('32 at a time, against pg-boss', AT_A_TIME, [
      postgres && side('pg-boss, 1,000 a poll', postgres, await bossQueue(postgres.port, 'large', BOSS_BATCH)),
      postgres && side('pg-boss, 32 a poll', postgres, await bossQueue(postgres.port, 'small')),
      ...onBoth('against pg-boss'),
    ]);
    if (only.test(PROCESSES_ROW)) {
      const fleets: BenchQueue[] = [];
      const fleet = async (name: string, system: System, producer: BenchQueue, at: Target['at']): Promise<Side> => {
        const queue = inProcesses(producer, { name: 'large', at }, PROCESSES);
        const flow = new Flow(queue, LEAD_MAX);
        fleets.push(queue);
        await flow.run(AT_A_TIME, WARM_UP_SECONDS);
        const processes: System['processes'] = () => [...system.processes(), ...queue.processes()];
        return { name, system: { processes }, load: (inflight, seconds) => flow.run(inflight, seconds) };
      };
      const sides = [redis && (await fleet('BullMQ', redis, bullQueue(redis.port, 'large', 'large'), redis.port))];
      for (const each of clusters)
        sides.push(await fleet(each.name, each, synodQueue(each.synod, 'large', 'large'), each.endpoints));
      await comparison.run(PROCESSES_ROW, AT_A_TIME, sides);
      for (const queue of fleets) await queue.close?.();
    }
    const bull = redis && bullQueue(redis.port, 'lone');
    if (bull) opened.push(bull);
    const lone = [
      {
        name: 'a lone put',
        run: (seconds: number) => loneCalls(seconds, () => clusters[0].synod.kv.put('lone', DATA.text)),
      },
      ...clusters.map(({ name, synod }) => startLatency(name, synodQueue(synod, 'lone'))),
      ...(bull ? [startLatency('BullMQ', bull)] : []),
    ];
    const tables = only.test(LATENCY_ROW) ? [await latencyTable(lone, say)] : [];
    for (const cluster of clusters) {
      if (only.test(FLEET_ROW)) tables.push(`${cluster.name}\n${await fleetTable(cluster)}`);
      if (only.test(LENGTH_ROW)) tables.push(`${cluster.name}\n${await lengthTable(cluster)}`);
    }
    for (const cluster of clusters) {
      const { name, synod } = cluster;
      const backlogRow = `${whole(waiting)} waiting messages (${name})`;
      if (!only.test(backlogRow)) continue;
      say('filling');
      await fillQueue(synod, 'full', waiting);
      await comparison.run(backlogRow, AT_A_TIME, [
        side('empty', cluster, synodQueue(synod, 'empty'), EMPTY_LEAD),
        side('full', cluster, synodQueue(synod, 'full'), EMPTY_LEAD),
      ]);
    }
    return [comparison.toString(), ...tables].join('\n\n');
  } finally {
    for (const queue of opened) await queue.close?.();
    await Promise.all([...clusters, redis, postgres].map(async (running) => running?.remove()));
  }
}

/** Producers and one worker on a queue. */
class Flow {
  private enqueued = 0;
  private started = 0;

  constructor(
    private readonly queue: BenchQueue,
    private readonly leadMax: number,
  ) {}

  /** Counts the messages that were enqueued, or those that were worked off if they are fewer. The latencies are those of the enqueues. */
  async run(atATime: number, seconds: number): Promise<Sample> {
    const { queue, leadMax } = this;
    const latenciesMs: number[] = [];
    const blocked: (() => void)[] = [];
    let isOver = false;
    const produce = async (): Promise<void> => {
      while (!isOver) {
        if (this.enqueued - this.started >= leadMax) await new Promise<void>((resolve) => blocked.push(resolve));
        else {
          this.enqueued++;
          const sentMs = performance.now();
          await queue.enqueue();
          latenciesMs.push(performance.now() - sentMs);
        }
      }
    };
    const startedBefore = this.started;
    const drain = await queue.work(atATime, () => {
      this.started++;
      blocked.pop()?.();
    });
    const producers = Promise.all(Array.from({ length: atATime }, produce));
    while (this.started === startedBefore) await Promise.race([sleep(1), producers]);
    const [fromMs, enqueued, started] = [performance.now(), this.enqueued, this.started];
    await Promise.race([sleep(seconds * 1_000), producers]);
    const operations = Math.min(this.enqueued - enqueued, this.started - started);
    const sample = { operations, seconds: (performance.now() - fromMs) / 1_000, latenciesMs };
    isOver = true;
    for (const resume of blocked.splice(0)) resume();
    await Promise.all([producers, drain()]);
    return sample;
  }
}

function startLatency(name: string, queue: BenchQueue): Contender {
  return {
    name,
    run: async (seconds) => {
      let onStart = (): void => undefined;
      const drain = await queue.work(1, () => onStart());
      const sample = await loneCalls(
        seconds,
        () =>
          new Promise<void>((resolve, reject) => {
            onStart = resolve;
            void queue.enqueue().catch(reject);
          }),
      );
      await drain();
      return sample;
    },
  };
}

async function loneCalls(seconds: number, call: () => Promise<unknown>): Promise<Sample> {
  const latenciesMs: number[] = [];
  for (const endMs = performance.now() + seconds * 1_000; performance.now() < endMs; await sleep(LONE_PAUSE_MS)) {
    const sentMs = performance.now();
    await call();
    latenciesMs.push(performance.now() - sentMs);
  }
  return { operations: latenciesMs.length, seconds, latenciesMs };
}

async function latencyTable(contenders: readonly Contender[], say: (text: string) => void): Promise<string> {
  say(LATENCY_ROW);
  const figures = await inTurns(contenders, { rounds: 3, seconds: 2, say });
  const putMs = figures[0]?.p50Ms ?? NaN;
  const rows = figures.map(({ name, p50Ms, p99Ms }) => [
    name,
    ...[p50Ms, p99Ms, p50Ms / putMs].map((it) => it.toFixed(2)),
  ]);
  return table([[LATENCY_ROW, 'p50 ms', 'p99 ms', 'lone puts'], ...rows]);
}
