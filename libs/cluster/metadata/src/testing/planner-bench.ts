import { SLOT_HASH } from '@synod/consistent-hashing';
import { type LogFields, noProbes, silentLog } from '@synod/runtime';
import { nodeCodec, nodeKey, type NodeRegistration } from '../metadata';
import { Planner, PLANNER_DEFAULTS } from '../planner';
import { StoreAdmin } from '../store/store-admin';
import { readStoreState, type StoreState } from '../store/store-state';
import { ManualTime } from './manual-time';
import { MemoryCoordination } from './memory-coordination';
import { aStorageNode } from './model-store';

/** Test fixture that runs a planner with eight shards and an in-memory coordination store. The planned moves are never executed. */
export class PlannerBench {
  readonly coordination = new MemoryCoordination();
  readonly time = new ManualTime();
  readonly admin = new StoreAdmin(this.coordination);
  readonly ordered: LogFields[] = [];
  private planner: Planner | undefined;

  /** Creates a cluster with the storage nodes s1, s2 and so on. */
  static async bootstrapped(nodeCount: number, more: Partial<NodeRegistration> = {}): Promise<PlannerBench> {
    const bench = new PlannerBench();
    for (let number = 1; number <= nodeCount; number++) bench.start(`s${number}`, more);
    bench.replacePlanner();
    await bench.wait(1);
    return bench;
  }

  replacePlanner(): void {
    const { coordination, time } = this;
    const random = { below: () => 0, bytes: (length: number) => Buffer.alloc(length) };
    const cluster = { clusterId: 'c1', shardCount: 8, hash: SLOT_HASH };
    this.planner?.stop();
    this.planner = new Planner(
      { coordination, clock: time, timers: time, random, log: silentLog, probes: noProbes },
      { ...PLANNER_DEFAULTS, cluster, bootstrapNodes: 1, ordered: (move) => this.ordered.push(move) },
    );
    this.planner.start();
  }

  start(nodeId: string, more: Partial<NodeRegistration> = {}): void {
    const node = aStorageNode(nodeId, more);
    this.coordination.put(nodeKey(node.service, nodeId), nodeCodec.encode(node));
  }

  stop(...nodeIds: string[]): void {
    for (const nodeId of nodeIds) this.coordination.remove(nodeKey('storage-shard', nodeId));
  }

  wait(seconds: number): Promise<void> {
    return this.time.advance(seconds * 1_000_000);
  }

  state(): Promise<StoreState> {
    return readStoreState(this.coordination);
  }
}
