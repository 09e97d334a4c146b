import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { ConnectOptions, Synod } from '@synod/sdk';
import { type Anomaly, Draws } from '@synod/simulation';
import { GRANTED } from '../machines/users';
import { answerOf, persist } from './answers';
import { Bank } from './bank';
import { Bursts } from './bursts';
import { Jobs } from './jobs';
import { ListAppend } from './list-append';
import { Locks } from './locks';
import { Overwrites } from './overwrites';
import { Queues } from './queues';
import { COORDINATION_STORE, Registers, SHARDED_STORE } from './registers';
import { StoreWatches } from './store-watches';
import { Tally } from './tally';
import { Watches } from './watches';
import { CALL, type Context, type Workload } from './workload';

const WORKLOADS: Readonly<Record<string, (context: Context) => Workload>> = {
  bank: (context) => new Bank(context),
  'list-append': (context) => new ListAppend(context),
  'store-registers': (context) => new Registers(context, SHARDED_STORE),
  'coordination-registers': (context) => new Registers(context, COORDINATION_STORE),
  overwrites: (context) => new Overwrites(context),
  queues: (context) => new Queues(context),
  locks: (context) => new Locks(context),
  watches: (context) => new Watches(context),
  'store-watches': (context) => new StoreWatches(context),
  bursts: (context) => new Bursts(context),
  jobs: (context) => new Jobs(context),
};

/** Number of keys that `keysWithoutPut` writes. They are so many that every shard has some. */
const PROBED_KEYS = 128;

/** Workload of one round, with its clients. */
interface Running {
  readonly name: string;
  readonly workload: Workload;
  readonly context: Context;
}

/** Clients of all workloads in one round. Each round has its own keys and histories, so neither grows with the length of the storm. */
export class Load {
  readonly workloads: readonly Running[];
  /** Errors that no fault explains. */
  readonly surprises: Anomaly[] = [];
  private readonly prefix: string;
  private readonly stopping = new AbortController();
  private loops: Promise<void>[] = [];

  constructor(
    private readonly connections: readonly Synod[],
    login: ConnectOptions,
    seed: number,
    round: number,
  ) {
    this.prefix = `${GRANTED}${round}/`;
    this.workloads = Object.entries(WORKLOADS).map(([name, create]) => {
      const context = {
        prefix: `${this.prefix}${name}/`,
        // Jobs are costly, so the connections take turns from round to round.
        connections: connections.filter((_, index) => name !== 'jobs' || index === round % connections.length),
        login,
        random: new Draws(seed, name, `round ${round}`),
        tally: new Tally(),
      };
      return { name, workload: create(context), context };
    });
  }

  async start(): Promise<void> {
    await this.withEach((workload, synod) => workload.prepare?.(synod));
    this.loops = this.workloads.flatMap((each) => each.context.connections.map((synod) => this.loop(each, synod)));
  }

  /** Returns the names of the idle workloads. A workload is idle if none of its acknowledged writes began at or after `timeMs`. */
  idleSince(timeMs: number): string[] {
    return this.workloads.filter(({ context }) => context.tally.lastWriteBeganMs < timeMs).map(({ name }) => name);
  }

  /** Puts keys of all shards once, and returns the keys that failed. A workload may still write while some shards take no write. */
  async keysWithoutPut(): Promise<string[]> {
    const failed: string[] = [];
    const puts = Array.from({ length: PROBED_KEYS }, async (_, index) => {
      const key = `${this.prefix}probe/${index}`;
      try {
        await this.connections[index % this.connections.length]?.kv.put(key, '', CALL);
      } catch (error) {
        answerOf(error);
        failed.push(key);
      }
    });
    await Promise.all(puts);
    return failed;
  }

  /** Lets the clients end their steps, and makes the final reads. */
  async finish(): Promise<void> {
    this.stopping.abort();
    await Promise.all(this.loops);
    await this.withEach((workload, synod) => workload.finish?.(synod));
  }

  /** Deletes the keys of the round. */
  async erase(): Promise<void> {
    const { prefix } = this;
    for (const { kv, coordination } of this.connections.slice(0, 1)) {
      await persist(async () => {
        const keys: string[] = [];
        for await (const { key } of kv.entries({ prefix })) keys.push(key);
        await Promise.all(keys.map((key) => kv.delete(key)));
        await Promise.all((await coordination.list(prefix)).map(({ key }) => coordination.delete(key)));
      });
    }
  }

  private async withEach(action: (workload: Workload, synod: Synod) => Promise<void> | undefined): Promise<void> {
    const actions = this.workloads.flatMap(({ name, workload, context }) =>
      context.connections
        .slice(0, 1)
        .map((synod) => persist(() => action(workload, synod)).catch((error) => this.surprised(name, error))),
    );
    await Promise.all(actions);
  }

  private async loop({ name, workload, context }: Running, synod: Synod): Promise<void> {
    while (!this.stopping.signal.aborted) {
      await workload.step(synod).catch((error) => this.surprised(name, error));
      // Steps begin on a common beat. With few operations and independent pauses, clients would hardly ever overlap.
      const { beatMs } = workload;
      await sleep(beatMs - (performance.now() % beatMs) + context.random.below(10));
    }
  }

  private surprised(workload: string, error: unknown): void {
    this.surprises.push({ name: 'unexpected-error', detail: `${workload}: ${inspect(error)}`, operations: [] });
  }
}
