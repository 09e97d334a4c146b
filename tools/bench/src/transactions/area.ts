import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connect, type SynodClient } from '@synod/client';
import { addressesOf, freePorts, listedPorts, planCluster, portCount, Supervisor } from '@synod/launcher';
import { GRPC_ENGINES, type GrpcEngine } from '@synod/rpc';
import { closedLoop, inTurns, ratioTable, type Contender } from '../measure';

const SHAPE = {
  consensus: 1,
  'storage-shard': 1,
  'txn-coordinator': 1,
  'mapreduce-master': 0,
  'mapreduce-worker': 0,
} as const;
const INFLIGHT = 32;
const ROUNDS = 3;
const SECONDS = 4;
const READY_MS = 120_000;
/** Length of a clock tick in /proc, in microseconds. */
const TICK_US = 10_000;

/** Measures transactions with two puts each. The clusters differ only in the gRPC engine of their coordinator. */
export async function transactionsArea(say: (text: string) => void): Promise<string> {
  const clusters: Cluster[] = [];
  try {
    for (const engine of GRPC_ENGINES) clusters.push(await Cluster.start(engine, say));
    const contenders = clusters.map((cluster) => cluster.contender());
    const table = ratioTable(await inTurns(contenders, { rounds: ROUNDS, seconds: SECONDS, say }));
    return [table, ...clusters.map((cluster) => cluster.cost())].join('\n');
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.remove()));
  }
}

/** A cluster with one node of each service. */
class Cluster {
  private transactions = 0;
  private usedUs = 0;

  private constructor(
    private readonly engine: GrpcEngine,
    private readonly folder: string,
    private readonly supervisor: Supervisor,
    private readonly client: SynodClient,
  ) {}

  static async start(engine: GrpcEngine, say: (text: string) => void): Promise<Cluster> {
    const folder = await mkdtemp(path.join(tmpdir(), 'synod-bench-'));
    const plan = planCluster(SHAPE, listedPorts(await freePorts(portCount(SHAPE))));
    const supervisor = new Supervisor({
      plan,
      folder,
      programs: path.resolve(__dirname, '../../apps'),
      restart: false,
      environment: { SYNOD_GRPC_ENGINE: engine },
      report: (event) => say(JSON.stringify(event)),
    });
    await supervisor.start();
    await supervisor.ready(READY_MS);
    const client = await connect({ endpoints: addressesOf(plan, 'consensus') });
    return new Cluster(engine, folder, supervisor, client);
  }

  contender(): Contender {
    let next = 0;
    const transaction = async (): Promise<void> => {
      const name = String(next++);
      await this.client.transaction(async (txn) => {
        txn.put(`{a${name}}`, name);
        txn.put(`{b${name}}`, name);
        await Promise.resolve();
      });
    };
    return {
      name: `coordinator on ${this.engine}`,
      run: async (seconds) => {
        const before = this.coordinatorUs();
        const sample = await closedLoop(INFLIGHT, seconds, transaction);
        this.usedUs += this.coordinatorUs() - before;
        this.transactions += sample.operations;
        return sample;
      },
    };
  }

  /** Returns a report line with the coordinator's CPU time per transaction. */
  cost(): string {
    return `coordinator on ${this.engine}: ${Math.round(this.usedUs / this.transactions)} µs of processor time for each transaction`;
  }

  async remove(): Promise<void> {
    this.client.close();
    await this.supervisor.stop();
    await rm(this.folder, { recursive: true, force: true });
  }

  private coordinatorUs(): number {
    const pid = this.supervisor.running().find(({ service }) => service === 'txn-coordinator')?.pid;
    const fields =
      readFileSync(`/proc/${pid ?? 'self'}/stat`, 'utf8')
        .split(') ')[1]
        ?.split(' ') ?? [];
    return TICK_US * (Number(fields[11]) + Number(fields[12]));
  }
}
