import { SLOT_HASH } from '@synod/consistent-hashing';
import {
  clusterCodec,
  clusterKey,
  DEFAULT_SETTINGS,
  foundSpan,
  initialPlacements,
  LOGICAL_BITS,
  nodeCodec,
  nodeKey,
  placementCodec,
  placementKey,
  type Service,
  settingsCodec,
  settingsKey,
} from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import {
  noticeProtocol,
  oracleProtocol,
  storageProtocol,
  type StorageRequest,
  type StorageResponse,
  type TimestampRequest,
  type TimestampResponse,
} from '@synod/messages';
import { type Random, Scheduler, serveRequests, silentLog, STORE_VERSION, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { ShardRouter } from '../pipeline/shard-router';
import type { ClientPorts } from '../ports';
import { Routing } from '../routing/routing';
import { TimestampClient } from '../timestamp-client';
import { MemoryNetwork } from './memory-network';
import { ShardDouble } from './shard-double';

const INFLIGHT_MAX = 1_000;

export const ORACLE_NODES = ['consensus-1:2379', 'consensus-2:2389', 'consensus-3:2399'] as const;
export const STORAGE_NODES = ['storage-shard-1', 'storage-shard-2', 'storage-shard-3'] as const;

/** Returns a storage node's address in `MemoryNodes`. */
export function storageAddress(node: string): string {
  return `${node}:2500`;
}

/** Routes of one client to the shards and to the oracle. */
interface Routes {
  readonly routing: Routing;
  readonly router: ShardRouter;
  readonly timestamps: TimestampClient;
  close(): void;
}

/** A timestamp oracle and three storage nodes in one process, for tests. Tests can change the leader of a shard at any time. */
export class MemoryNodes {
  readonly time = new ManualTime();
  readonly coordination = new MemoryCoordination();
  readonly network = new MemoryNetwork(this.time);
  readonly shards: ShardDouble[];
  /** Leader of each shard. Tests may change it. `undefined` means that the shard has no leader. */
  readonly leaders = new Map<ShardId, string | undefined>();
  /** Address of the consensus member that issues timestamps. Tests may change it. */
  oracleLeader: string = ORACLE_NODES[0];
  /** Whether timestamps follow the time, as queues need. Otherwise they only count. */
  oracleHasClock = false;
  /** Time by which such timestamps are ahead of the members' clocks. */
  oracleAheadMs: number | undefined;
  /** Functions that wake the subscribed watches. */
  private readonly wakes: (() => void)[] = [];
  /** Timestamp of the latest request that may have written. */
  private writtenTs = 0n;
  private lastTs = 1_000n;
  private draws = 1;

  constructor(readonly shardCount = 8) {
    this.shards = Array.from({ length: shardCount }, (_, shard) => this.createShard(shard));
    this.found();
    for (const node of STORAGE_NODES) this.serveStorage(node);
    for (const address of ORACLE_NODES) this.serveOracle(address);
  }

  /** Returns the test doubles for a node or client at `address`, such as the clock and the network. */
  ports(address: string): ClientPorts & { readonly scheduler: Scheduler } {
    const { time, network } = this;
    const ports = { clock: time, timers: time, log: silentLog };
    return { ...ports, random: this.random(), transport: network.transport(address), scheduler: new Scheduler(ports) };
  }

  client(address = 'client:0'): Routes {
    const ports = this.ports(address);
    const routing = new Routing({ ...ports, coordination: this.coordination });
    const router = new ShardRouter(ports, routing);
    const timestamps = new TimestampClient(ports, () => ORACLE_NODES, routing);
    const close = (): void => {
      timestamps.close();
      router.close();
      routing.close();
    };
    return { routing, router, timestamps, close };
  }

  register(service: Service, nodeId: string, address: string): void {
    const node = { service, nodeId, incarnation: `of-${nodeId}`, address, storeVersion: STORE_VERSION };
    this.coordination.put(nodeKey(service, nodeId), nodeCodec.encode(node));
  }

  /** Sets the store version. */
  finalizeUpgrade(storeVersion = STORE_VERSION): void {
    this.coordination.put(settingsKey(), settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion }));
  }

  nextTs(count = 1): Timestamp {
    const nowTs = BigInt(Math.floor(this.time.monotonicUs() / 1_000) + (this.oracleAheadMs ?? 0)) << LOGICAL_BITS;
    if (this.oracleHasClock && nowTs > this.lastTs) this.lastTs = nowTs;
    const first = this.lastTs + 1n;
    this.lastTs += BigInt(count);
    return first;
  }

  /** True if no transaction holds a lock in any shard. */
  get quiet(): boolean {
    return this.shards.every((shard) => shard.quiet);
  }

  private createShard(shard: ShardId): ShardDouble {
    return new ShardDouble(
      shard,
      () => this.nextTs(),
      () => this.written(),
    );
  }

  private async foundSpan(): Promise<StorageResponse> {
    const shard = this.shardCount;
    this.shards[shard] ??= this.createShard(shard);
    if (!this.leaders.has(shard)) this.leaders.set(shard, STORAGE_NODES[0]);
    await foundSpan(this.coordination, shard);
    return { kind: 'span-founded' };
  }

  private found(): void {
    const cluster = { clusterId: 'memory', shardCount: this.shardCount, hash: SLOT_HASH };
    this.coordination.put(clusterKey(), clusterCodec.encode(cluster));
    this.finalizeUpgrade();
    for (const node of STORAGE_NODES) this.register('storage-shard', node, storageAddress(node));
    const nodes = STORAGE_NODES.map((nodeId) => ({ nodeId, incarnation: `of-${nodeId}` }));
    for (const placement of initialPlacements(this.shardCount, 3, nodes)) {
      this.coordination.put(placementKey(placement.shard), placementCodec.encode(placement));
      this.leaders.set(placement.shard, placement.members[0]?.nodeId);
    }
  }

  private serveStorage(node: string): void {
    const handle = async (request: StorageRequest): Promise<StorageResponse> => {
      if (request.kind === 'found-span') return this.foundSpan();
      const leader = this.leaders.get(request.shard);
      const shard = this.shards[request.shard];
      if (leader === node && shard !== undefined)
        return request.kind === 'query' ? shard.query(request) : shard.handle(request);
      if (leader === undefined)
        throw new SynodError('not-leader', `shard ${request.shard} has no leader`, { reason: 'no-leader' });
      throw new SynodError('not-leader', `shard ${request.shard} is led by ${leader}`, {
        hint: storageAddress(leader),
      });
    };
    const ports = this.ports(storageAddress(node));
    serveRequests<StorageRequest, StorageResponse>(ports, storageProtocol(), handle, { inflightMax: INFLIGHT_MAX });
    // A notice is only advice, so every write may wake every watch.
    ports.transport.serve(noticeProtocol(), (connection) => ({
      closed: () => undefined,
      receive: ({ id, keys, afterTs }) => {
        if (keys === undefined) return;
        const wake = (): boolean => connection.send({ id, ts: this.writtenTs });
        if (this.writtenTs > afterTs) wake();
        else this.wakes.push(wake);
      },
    }));
  }

  private written(): void {
    this.writtenTs = this.lastTs;
    for (const wake of this.wakes.splice(0)) wake();
  }

  private serveOracle(address: string): void {
    const handle = async (request: TimestampRequest): Promise<TimestampResponse> => {
      if (request.kind === 'attest') throw new SynodError('invalid-argument', 'this oracle confirms itself');
      const { count } = request;
      if (this.oracleLeader === address)
        return { kind: 'timestamps', first: this.nextTs(count), count, aheadMs: this.oracleAheadMs };
      throw new SynodError('not-leader', `the oracle is at ${this.oracleLeader}`, { hint: this.oracleLeader });
    };
    serveRequests<TimestampRequest, TimestampResponse>(this.ports(address), oracleProtocol(), handle, {
      inflightMax: INFLIGHT_MAX,
    });
  }

  /** Returns a simple random number generator (Park & Miller, 1988). It produces the same numbers in every test run. */
  private random(): Random {
    const next = (): number => (this.draws = (this.draws * 48_271) % 0x7fff_ffff);
    return {
      below: (bound) => next() % bound,
      bytes: (length) => Buffer.from(Array.from({ length }, () => next() & 0xff)),
    };
  }
}
