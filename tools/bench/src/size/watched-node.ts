import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { freePorts, listedPorts, planStorageNode, withProcess } from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { readStoreState, remainingMoves, type StoreSettings } from '@synod/metadata';
import { GrpcChannels } from '@synod/rpc';
import { type Client, openClient } from '@synod/sdk';
import { startSynod, type SynodCluster } from '../store/synod-cluster';
import { usageOf } from '../store/system';

const SHAPE = { consensus: 1, 'storage-shard': 1, 'txn-coordinator': 0, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const POLL_MS = 1_000;
/** Share of a processor below which a node has no merge running. */
const IDLE_SHARE = 0.15;
/** Time after which moves without any progress fail the benchmark. */
const STUCK_MS = 120_000;

/** Longest turn of the event loop, with and without the time for which other programs had the processors. */
export interface Stall {
  readonly wholeMs: number;
  readonly ownMs: number;
}

/** Cluster whose data is all on one storage node, and the gauges of that node. */
export class WatchedNode {
  private constructor(
    private readonly cluster: SynodCluster,
    readonly client: Client,
    private readonly stallsFolder: string,
  ) {}

  static async start(say: (text: string) => void): Promise<WatchedNode> {
    const stallsFolder = mkdtempSync(path.join(tmpdir(), 'synod-bench-'));
    const probe = JSON.stringify(path.join(__dirname, 'stall-probe-main.js'));
    const environment = {
      NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --require ${probe}`,
      STALLS_FOLDER: stallsFolder,
    };
    const cluster = await startSynod(say, 'plain', { shape: SHAPE, environment });
    return new WatchedNode(cluster, await openClient({ endpoints: cluster.endpoints }), stallsFolder);
  }

  private get nodes(): { readonly id: string; readonly pid: number }[] {
    return this.cluster.supervisor.running().filter(({ service }) => service === 'storage-shard');
  }

  /** Returns the processor time that the storage nodes use during some work. */
  async cpuUs(work: () => Promise<unknown>): Promise<number> {
    const used = (): number => usageOf(this.cluster).cpuUs.get('storage-shard') ?? 0;
    const before = used();
    await work();
    return used() - before;
  }

  async idle(): Promise<void> {
    while ((await this.cpuUs(() => pause(POLL_MS))) > this.nodes.length * IDLE_SHARE * POLL_MS * 1_000);
  }

  anonymousBytes(): number {
    return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${this.nodes[0]?.pid}/status`, 'utf8'))?.[1]);
  }

  tableBytes(): number {
    const folder = path.join(this.cluster.folder, this.nodes[0]?.id ?? '', 'tables');
    const sizeOf = (name: string): number => statSync(path.join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
    return readdirSync(folder).reduce((sum, name) => sum + sizeOf(name), 0);
  }

  /** Returns the longest stall of a storage node since the last call. */
  takeStall(): Stall {
    let [wholeMs, ownMs] = [0, 0];
    for (const file of this.nodes.map(({ pid }) => path.join(this.stallsFolder, `${pid}`)).filter(existsSync)) {
      for (const line of readFileSync(file, 'utf8').split('\n')) {
        const [whole = 0, own = 0] = line.split(' ').map(Number);
        [wholeMs, ownMs] = [Math.max(wholeMs, whole), Math.max(ownMs, own)];
      }
      rmSync(file);
    }
    return { wholeMs, ownMs };
  }

  async change(
    settings: Partial<Omit<StoreSettings, 'leaderZone' | 'splitBytes' | 'splitLoad' | 'slowQueryMs'>>,
  ): Promise<void> {
    const channels = new GrpcChannels();
    const { ChangeSettings } = serviceDefinition('synod.consensus.v1.StoreAdmin');
    await channels
      .callUnary(this.cluster.endpoints[0] ?? '', ChangeSettings, settings, { deadlineMs: 30_000, idempotent: true })
      .finally(() => channels.close());
  }

  /** Adds a second storage node, and waits until its share of the shards has moved there. */
  async moveHalf(): Promise<void> {
    const { supervisor } = this.cluster;
    const added = planStorageNode(
      supervisor.running().map(({ id }) => id),
      listedPorts(await freePorts(3)),
    );
    await supervisor.replan(await withProcess(supervisor.plan, added));
    let latest = { state: '', sinceMs: 0 };
    for (let hasStarted = false; ; await pause(POLL_MS / 10)) {
      const store = await readStoreState(this.client.etcd);
      const state = inspect(store.shards, { depth: 4, breakLength: Infinity });
      if (state !== latest.state) latest = { state, sinceMs: performance.now() };
      else if (performance.now() - latest.sinceMs > STUCK_MS) throw new Error(`the moves are stuck: ${state}`);
      if (!store.shards.some(({ report }) => report.members.some(({ nodeId }) => nodeId === added.id))) continue;
      // The time for which the new process loads its program is no stall.
      if (!hasStarted) this.takeStall();
      hasStarted = true;
      if (remainingMoves(store).length === 0) return this.idle();
    }
  }

  async remove(): Promise<void> {
    await this.client.close();
    await this.cluster.remove();
    rmSync(this.stallsFolder, { recursive: true });
  }
}
