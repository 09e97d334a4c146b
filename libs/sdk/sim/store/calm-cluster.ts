import { calmBut, World } from '@synod/simulation';
import type { Committed, Transaction } from '@synod/store-client';
import { type ClientHost, DEFAULT_LOG_LIMITS, SimulatedCluster } from '@synod/simulator';

export const SECOND_US = 1_000_000;
const SHAPE = {
  consensus: 1,
  storage: 3,
  coordinators: 2,
  clients: 4,
  shards: 8,
  sessionRetentionMs: 600_000,
  logLimits: DEFAULT_LOG_LIMITS,
};

export type Work = (transaction: Transaction, index: number, host: ClientHost) => Promise<unknown>;

/** Starts a cluster without faults, on virtual time. */
export async function started() {
  const world = new World({ seed: 1, shape: calmBut({}) });
  const cluster = new SimulatedCluster(world, SHAPE);
  cluster.start();
  if (!(await world.run(() => cluster.healthy, 60 * SECOND_US))) throw new Error('the cluster has not started');
  const hosts = cluster.clients.map(({ host }) => host as ClientHost);
  const host = hosts[0] as ClientHost;
  async function until<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    if (!(await world.run(() => isDone, 60 * SECOND_US))) throw new Error('the work has not ended');
    return work;
  }
  /** Runs transactions at the same time on all clients, and counts the runs of their functions and their attempts. */
  async function race(count: number, work: Work) {
    let runs = 0;
    const start = (index: number): Promise<Committed<unknown>> => {
      const own = hosts[index % hosts.length] as ClientHost;
      return own.client.store.transactions.run((transaction) => {
        runs++;
        return work(transaction, index, own);
      });
    };
    const attempts = (await until(Promise.all(Array.from({ length: count }, (_, index) => start(index))))).map(
      (each) => each.attempts,
    );
    return { runs, attempts: attempts.reduce((a, b) => a + b), most: Math.max(...attempts) };
  }
  const valueOf = async (key: string): Promise<number> => Number(await until(host.client.kv.get(key)));
  const expiries = (): number => world.probes.counts().get('claim-expired') ?? 0;
  return { world, cluster, host, client: host.client, until, race, valueOf, expiries };
}
