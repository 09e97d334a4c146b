import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, type Lease, openClient } from '@synod/sdk';
import { median, quantile } from '../measure';
import { anonymousBytes } from '../store/system';
import type { Target } from './target';

const PAUSE_MS = 20;
const MEMORY_MS = 250;
const SCRAPE = { pauseMs: 1_000, timeoutMs: 5_000 };
/** A latency is normal if it is below `factor` times that of the idle cluster plus `slackMs`, for `rounds` rounds in a row. */
const NORMAL = { factor: 3, slackMs: 10, rounds: 5 };
const RECOVERY_MS_MAX = 60_000;
const KEY = Buffer.from('bystander');

/** Observations during one load. */
export interface Seen {
  readonly failedGets: number;
  readonly p99Ms: number;
  readonly failedScrapes: number;
  /** Peak of the anonymous memory, by process id. */
  readonly memory: ReadonlyMap<number, number>;
}

/** Healthy client beside a load: it holds a lease of 5 s, makes one get at a time, and reads the nodes' metrics. */
export class Bystander implements AsyncDisposable {
  private idleMs = Infinity;

  private constructor(
    private readonly target: Target,
    private readonly client: Client,
    private readonly lease: Lease,
    private readonly before: { readonly elections: number; readonly processes: number },
  ) {}

  static async join(target: Target): Promise<Bystander> {
    const client = await openClient({ endpoints: target.endpoints });
    const lease = await client.coordination.lease({ ttlMs: 5_000 });
    const before = { elections: await target.elections(), processes: target.pids().length };
    const bystander = new Bystander(target, client, lease, before);
    const rounds: number[] = [];
    while (rounds.length < 50) rounds.push(await bystander.roundMs());
    bystander.idleMs = median(rounds);
    return bystander;
  }

  async during(load: Promise<unknown>): Promise<Seen> {
    const { target } = this;
    let isOver = false;
    const repeat = async (pauseMs: number, step: (count: number) => unknown): Promise<void> => {
      for (let count = 0; !isOver; await sleep(pauseMs)) await step(count++);
    };
    const seen = { failedGets: 0, failedScrapes: 0, memory: new Map<number, number>() };
    const latencies: number[] = [];
    await Promise.all([
      load.finally(() => (isOver = true)),
      repeat(PAUSE_MS, async (count) => {
        const startMs = performance.now();
        await this.get(count).catch(() => seen.failedGets++);
        latencies.push(performance.now() - startMs);
      }),
      repeat(MEMORY_MS, () => {
        for (const pid of target.pids()) seen.memory.set(pid, Math.max(seen.memory.get(pid) ?? 0, anonymousBytes(pid)));
      }),
      repeat(SCRAPE.pauseMs, (count) =>
        fetch(target.metrics[count % target.metrics.length] ?? '', { signal: AbortSignal.timeout(SCRAPE.timeoutMs) })
          .then((response) => response.text())
          .catch(() => seen.failedScrapes++),
      ),
    ]);
    return { ...seen, p99Ms: quantile(latencies, 0.99) };
  }

  /** Returns the time from now until a put and a get have their normal latency; Infinity if they do not get there. */
  async recoveryMs(): Promise<number> {
    const startMs = performance.now();
    let slowUntilMs = startMs;
    for (let normal = 0; normal < NORMAL.rounds; await sleep(PAUSE_MS)) {
      if (slowUntilMs - startMs > RECOVERY_MS_MAX) return Infinity;
      normal = (await this.roundMs()) < NORMAL.factor * this.idleMs + NORMAL.slackMs ? normal + 1 : 0;
      if (normal === 0) slowUntilMs = performance.now();
    }
    return slowUntilMs - startMs;
  }

  /** Names all that was lost since the bystander joined. */
  async losses({ failedGets, failedScrapes }: Seen): Promise<string> {
    const { target, before, lease } = this;
    const counts = {
      leaderships: (await target.elections().catch(() => NaN)) - before.elections,
      leases: Number(lease.signal.aborted),
      processes: before.processes - target.pids().length,
      gets: failedGets,
      scrapes: failedScrapes,
    };
    return (
      Object.entries(counts)
        .flatMap(([name, count]) => (count === 0 ? [] : `${name}: ${count}`))
        .join(', ') || 'none'
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.client.close();
  }

  /** Reads from every shard in turn, and from the coordination service. */
  private get(count: number): Promise<unknown> {
    return this.target.api === 'store' && count % 4 < 3
      ? this.client.kv.get(`bystander/${count}`)
      : this.client.etcd.range(KEY);
  }

  private async roundMs(): Promise<number> {
    const { kv, etcd } = this.client;
    const startMs = performance.now();
    try {
      await etcd.transaction({ compare: [], success: [{ kind: 'put', key: KEY, value: KEY }], failure: [] });
      if (this.target.api === 'store') await kv.put(KEY, KEY);
      await this.get(Math.floor(startMs));
      return performance.now() - startMs;
    } catch {
      return Infinity;
    }
  }
}
