import { groupKeyOf } from '@synod/groups';
import { stateDigest } from '@synod/groups/testing';
import {
  DEFAULT_SETTINGS,
  nextStep,
  nodeKey,
  settingsCodec,
  settingsKey,
  type ShardMove,
  type ShardReport,
  type ShardTarget,
  STORE_VERSION,
  storeNodeCodec,
  storeNodeKey,
  type StoreSettings,
  targetCodec,
  targetKey,
} from '@synod/metadata';
import { calmBut, type SimNode, World } from '@synod/simulation';
import type { StorageNode } from '../node/storage-node';
import { groupOf, prefixOf } from '../state/shard-groups';
import { onePhaseOf, readOf } from './requests';
import { StorageCluster } from './storage-cluster';

/** Very small log limits. A few writes are then enough to truncate the log, and to fill the buffer of a lagging replica. */
const TINY_LOG = { segmentBytes: 64 << 10, tailInstances: 4, tailBytes: 16 << 10, behindBytes: 32 << 10 };
export const VALUE_BYTES = 16 << 10;

/** Cluster of five storage nodes, of which three hold the two shards. The test acts as the planner of shard 0. */
export class MoveBench extends StorageCluster {
  private readonly written: string[] = [];

  static async start(seed: number, checkPeriodUs?: number, log: Partial<typeof TINY_LOG> = {}): Promise<MoveBench> {
    const bench = new MoveBench(new World({ seed, shape: calmBut({}) }), 2, { ...TINY_LOG, ...log }, checkPeriodUs);
    await bench.ready();
    bench.planner.host?.stop();
    for (const name of ['s4', 's5']) bench.addNode(name).start();
    await bench.ready();
    bench.aim({});
    return bench;
  }

  get report(): ShardReport {
    return this.routing.reportOf(0) as ShardReport;
  }

  get voters(): string[] {
    return this.report.members
      .filter(({ learner }) => !learner)
      .map(({ nodeId }) => nodeId)
      .sort();
  }

  node(name: string): SimNode<StorageNode> {
    return this.world.node(name) as SimNode<StorageNode>;
  }

  set(change: Partial<StoreSettings>): void {
    this.coordination.put(
      settingsKey(),
      settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION, ...change }),
    );
  }

  /** Stops a node, and marks the node as lost without waiting for the grace period. */
  lose(nodeId: string): void {
    this.node(nodeId).kill('process');
    this.coordination.remove(nodeKey('storage-shard', nodeId));
    this.coordination.put(
      storeNodeKey(nodeId),
      storeNodeCodec.encode({
        nodeId,
        incarnation: this.incarnationOf(nodeId),
        weight: 1,
        state: 'active',
        gone: true,
      }),
    );
  }

  /** Transfers the leadership of shard 0. */
  async elect(leader: string): Promise<void> {
    this.aim({ leader });
    await this.until(() => this.report.leader === leader);
  }

  aim(target: Omit<ShardTarget, 'shard'>): void {
    this.coordination.put(targetKey(0), targetCodec.encode({ shard: 0, ...target }));
  }

  /** Requests a replica move, and does not wait for it. If `to` is absent, the replica is removed without a replacement. */
  order(from: string, to?: string): ShardMove {
    const { version, members } = this.report;
    const add = to === undefined ? undefined : { nodeId: to, incarnation: this.incarnationOf(to) };
    const move = { version, add, remove: members.find(({ nodeId }) => nodeId === from)?.replicaId };
    this.aim({ move });
    return move;
  }

  isDone(move: ShardMove): boolean {
    return nextStep(this.report, move) === undefined;
  }

  async move(from: string, to?: string): Promise<void> {
    const move = this.order(from, to);
    await this.until(() => this.isDone(move));
  }

  async until(condition: () => boolean): Promise<void> {
    expect(await this.world.run(condition, 60_000_000)).toBe(true);
  }

  /** Runs the simulation until a promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    void Promise.allSettled([promise]).then(() => (settled = true));
    await this.until(() => settled);
    return promise;
  }

  async pass(seconds: number): Promise<void> {
    await this.world.run(this.world.now + seconds * 1e6);
  }

  async write(count: number, shard = 0): Promise<void> {
    for (let left = count; left > 0; left--) {
      const key = this.keyOf(shard, `${await this.now()}/`);
      const answer = await this.ask(onePhaseOf(shard, { txn: key, writes: { [key]: key.padEnd(VALUE_BYTES) } }));
      expect(answer).toMatchObject({ record: { state: 'committed' } });
      if (shard === 0) this.written.push(key);
    }
  }

  /** Counts a node's rows whose keys begin with `prefix`. Includes the rows of an inactive copy of a shard. */
  rowCount(name: string, prefix: Buffer): number {
    const rows = [...this.storeOf(name).range({ start: Buffer.alloc(0), end: Buffer.of(0xff) })];
    return rows.filter(({ key }) => prefix.equals(groupKeyOf(key).subarray(0, prefix.length))).length;
  }

  /** Checks that exactly the named nodes store shard 0, that their replicas are equal, and that no write is lost. */
  async expectOn(...names: string[]): Promise<void> {
    await this.pass(5);
    expect(this.voters).toEqual(names);
    expect(this.nodes.filter(({ host }) => host?.groups.has(0)).map(({ name }) => name)).toEqual(names);
    const running = this.nodes.filter(({ state }) => state === 'running');
    expect(running.map(({ name }) => name).filter((name) => this.rowCount(name, prefixOf(0)) > 0)).toEqual(names);
    expect(new Set(names.map((name) => stateDigest(this.storeOf(name), groupOf(0), prefixOf(0)))).size).toBe(1);
    await this.expectReadable();
  }

  /** Checks that shard 0 returns every write. */
  async expectReadable(): Promise<void> {
    const answer = await this.ask(readOf(0, this.written, await this.now()));
    expect(answer.kind === 'read' && answer.values.map(({ value }) => value?.toString().trim())).toEqual(this.written);
    expect([...this.refusals]).toEqual([]);
  }
}
