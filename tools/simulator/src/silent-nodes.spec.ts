import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import { calmBut, type SimNode, World } from '@synod/simulation';
import { SimulatedCluster } from './simulated-cluster';
import type { ClientHost } from './workload/workload';

const SECOND_US = 1_000_000;
/** Longest acceptable outage after a process is suspended. */
const GAP_MAX_US = 2.5 * SECOND_US;
const SHAPE = {
  consensus: 3,
  storage: 3,
  coordinators: 2,
  clients: 1,
  shards: 4,
  sessionRetentionMs: 600_000,
  logLimits: DEFAULT_LOG_LIMITS,
};
const KEY = Buffer.from('k');

const OPERATIONS: Readonly<Record<string, (host: ClientHost, round: number) => Promise<unknown>>> = {
  'puts in the store': ({ client }, round) => client.kv.put(`k${round % 20}`, 'v'),
  'reads in the store': ({ client }, round) => client.kv.get(`k${round % 20}`),
  transactions: ({ client }, round) =>
    client.transaction((transaction) => {
      for (const key of [`a${round % 5}`, `b${round % 7}`]) transaction.put(key, 'v');
      return Promise.resolve();
    }),
  'coordination reads': ({ coordination }) => coordination.range(KEY),
  'coordination writes': ({ coordination }) =>
    coordination.transaction({ compare: [], success: [{ kind: 'put', key: KEY, value: KEY }], failure: [] }),
};

/**
 * Measures availability gaps. Each client runs one loop per kind of operation. A gap is the time between two consecutive successes in one
 * loop.
 */
class Gaps {
  longestUs = new Map<string, number>();
  private readonly lastUs = new Map<string, number>();

  constructor(
    private readonly world: World,
    clients: readonly SimNode<ClientHost>[],
  ) {
    for (const { name, host } of clients) {
      for (const [operation, work] of Object.entries(OPERATIONS))
        if (host) void this.repeat(`${operation} of ${name}`, host, work);
    }
  }

  /** Discards the recorded availability gaps, and starts measuring again from now. */
  begin(): void {
    this.longestUs = new Map();
    for (const loop of this.lastUs.keys()) this.lastUs.set(loop, this.world.now);
  }

  /** Returns each client loop's longest gap between successful operations. The time since the last success also counts as a gap. */
  end(): Record<string, number> {
    for (const loop of this.lastUs.keys()) this.note(loop);
    return Object.fromEntries(this.longestUs);
  }

  private async repeat(
    loop: string,
    host: ClientHost,
    work: (host: ClientHost, round: number) => Promise<unknown>,
  ): Promise<void> {
    this.lastUs.set(loop, this.world.now);
    for (let round = 0; ; round++) {
      const succeeded = await work(host, round).then(
        () => true,
        () => false,
      );
      if (succeeded) this.note(loop);
      await new Promise<void>((resolve) => host.timers.after(100_000, resolve));
    }
  }

  private note(loop: string): void {
    const gapUs = this.world.now - (this.lastUs.get(loop) ?? 0);
    this.longestUs.set(loop, Math.max(gapUs, this.longestUs.get(loop) ?? 0));
    this.lastUs.set(loop, this.world.now);
  }
}

type Role = (cluster: SimulatedCluster) => SimNode<unknown> | undefined;
const ROLES: readonly [string, Role][] = [
  ['the consensus leader', (cluster) => cluster.consensus.find(({ name }) => name === cluster.leader())],
  ['a consensus follower', (cluster) => cluster.consensus.find(({ name }) => name !== cluster.leader())],
  ['a storage node', (cluster) => cluster.storage[0]],
  ['a coordinator', (cluster) => cluster.coordinators[0]],
];

describe('clients go on within 2.5 s after the suspension of', () => {
  it.each(ROLES)('%s', async (_, role) => {
    const world = new World({ seed: 1, shape: calmBut({}) });
    const cluster = new SimulatedCluster(world, SHAPE);
    cluster.start();
    expect(await world.run(() => cluster.healthy, 60 * SECOND_US)).toBe(true);
    const gaps = new Gaps(world, cluster.clients);
    await world.run(world.now + 3 * SECOND_US);
    gaps.begin();
    role(cluster)?.pause();
    await world.run(world.now + 15 * SECOND_US);
    const slow = Object.entries(gaps.end()).filter(([, gapUs]) => gapUs > GAP_MAX_US);
    expect(Object.fromEntries(slow)).toEqual({});
  });
});
