import { ManualTime } from '@synod/metadata/testing';
import { isJobRowKey, isOrderedKey, type StorageRequest, type StorageResponse } from '@synod/messages';
import { noProbes, Patience, silentLog, STORE_VERSION, SynodError } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { LOCK_ABANDONED_US } from '../leader/recovery/recovery';
import { ShardHost } from '../leader/shard-host';
import { WriteFlow } from '../leader/pipeline/write-flow';
import { GroupCommit } from '../leader/pipeline/group-commit';
import type { ShardHostOptions } from '../leader/options';
import { runAtShard } from '../requests/dispatch';
import type { ShardCommand } from '../state/commands';
import { Dispute, DISPUTE_ROW, Subjects } from '../state/disputes/dispute';
import { keySubject } from '../state/disputes/subject';
import { prefixOf } from '../state/shard-groups';
import type { ShardResult } from '../state/shard-state-machine';
import { MemoryGroup } from './memory-group';

/** Sends a request to one replica. Every error arrives through the promise. */
export function sendTo(host: ShardHost, request: StorageRequest): Promise<StorageResponse> {
  return new Promise((resolve) => resolve(runAtShard(host, request)));
}

/** Shard with replicas on the nodes `s1` and `s2`. `s1` is the first leader. */
export interface BenchShard {
  readonly group: MemoryGroup<ShardResult>;
  readonly hosts: readonly [ShardHost, ShardHost];
  readonly stores: readonly [MemoryStore, MemoryStore];
}

/**
 * Test fixture for `ShardHost`: several shards, a manual clock, and a counter as the timestamp oracle. The key prefix selects the shard:
 * `2/x` belongs to shard 2.
 */
export class ShardBench {
  checkRowsSupported = (): Promise<void> => Promise.resolve();
  checkDropsSupported = (): Promise<void> => Promise.resolve();
  readonly time = new ManualTime();
  readonly shards: readonly BenchShard[];
  /** Names of the probes (markers of rare code paths) that the test has hit. */
  readonly reached = new Set<string>();
  /** Last timestamp that the oracle has issued. Tests may change it. */
  clock: Timestamp = 0n;
  retentionMs = 1_000;
  /** While true, the timestamp oracle does not answer. */
  oracleHeld = false;
  private heldOracle: (() => void)[] = [];
  /** Requests that shards have sent to other shards, in order. */
  readonly routed: StorageRequest[] = [];
  /** Ids of shards that are unreachable from other shards. Such requests fail with `unavailable`. */
  readonly unreachable = new Set<ShardId>();
  /** Promise that simulates a slow disk. If it is set, writes wait for it. */
  congestion: Promise<void> | undefined;

  constructor(
    private readonly shardCount: number,
    options: Partial<ShardHostOptions> = {},
    private readonly initialStoreVersion = STORE_VERSION,
    private readonly lateShards: readonly ShardId[] = [],
  ) {
    this.shards = Array.from({ length: shardCount }, (_, shard) => this.shard(shard, options));
    for (const { group } of this.shards) group.appoint('s1');
  }

  /** Issues `count` new timestamps and returns the first. */
  now(count = 1): Timestamp {
    const first = this.clock + 1n;
    this.clock += BigInt(count);
    return first;
  }

  /** Returns the replica of the shard on node `s1`, the first leader. */
  host(shard: ShardId): ShardHost {
    return (this.shards[shard] as BenchShard).hosts[0];
  }

  /** Returns the shard's replica on node `s2`. This replica becomes the leader if `s1` fails. */
  successor(shard: ShardId): ShardHost {
    return (this.shards[shard] as BenchShard).hosts[1];
  }

  group(shard: ShardId): MemoryGroup<ShardResult> {
    return (this.shards[shard] as BenchShard).group;
  }

  /** Sends a request to the current leader, and advances the time until the answer arrives. */
  ask(request: StorageRequest): Promise<StorageResponse> {
    return this.time.until(this.send(request));
  }

  /** Sends a request to the current leader. The answer arrives only when the test advances the time. */
  send(request: StorageRequest): Promise<StorageResponse> {
    const { hosts } = this.shards[request.shard] as BenchShard;
    return sendTo(hosts.find((host) => host.leads) ?? hosts[0], request);
  }

  /** Proposes a command at node `s1`, and advances the time until both replicas have applied it. */
  propose(shard: ShardId, command: ShardCommand): Promise<ShardResult> {
    return this.time.until(this.host(shard).leadership.propose(command));
  }

  /** Opens a dispute about a key, as if a consistency check had found no majority for its value. */
  async dispute(shard: ShardId, key: string): Promise<void> {
    const value = new Dispute(shard, new Subjects([keySubject(key)])).encode();
    await this.propose(shard, { kind: 'overwrite', rows: [{ key: DISPUTE_ROW, value }] });
  }

  /** Fails a shard over to node `s2`. That node first reloads its state from disk, as after a restart. */
  async failOver(shard: ShardId): Promise<void> {
    const { group, hosts, stores } = this.shards[shard] as BenchShard;
    group.depose();
    await hosts[1].stateMachine.preload(prefixOf(shard), stores[1]);
    hosts[1].stateMachine.load(prefixOf(shard), stores[1]);
    group.appoint('s2');
  }

  releaseOracle(): void {
    this.oracleHeld = false;
    for (const release of this.heldOracle.splice(0)) release();
  }

  private shard(shard: ShardId, options: Partial<ShardHostOptions>): BenchShard {
    const group = new MemoryGroup<ShardResult>(`shard-${shard}`, this.time);
    const stores = [new MemoryStore(), new MemoryStore()] as const;
    const host = (nodeId: string, store: MemoryStore): ShardHost => {
      const flow = new WriteFlow({ congestion: () => this.congestion });
      const timestamps = { next: (count: number) => this.timestamp(count) };
      const made: ShardHost = new ShardHost({
        flow,
        groupCommit: new GroupCommit(timestamps, flow, { clock: this.time, timers: this.time }, () => 0),
        roundTripUs: () => 0,
        lockPatience: new Patience(this.time, LOCK_ABANDONED_US),
        recentGets: { answered: 0, redirected: 0 },
        watches: {
          written: () => undefined,
          dropped: () => undefined,
          replaced: () => undefined,
          elected: () => undefined,
          awaitsAny: () => false,
        },
        shard,
        shardCount: () => this.shardCount,
        isFoundedLate: this.lateShards.includes(shard),
        isChild: false,
        expireSpread: () => Promise.reject(new Error('no shard of the bench has split')),
        initialStoreVersion: this.initialStoreVersion,
        ports: {
          clock: this.time,
          timers: this.time,
          log: silentLog,
          probes: {
            sometimes: (state) => {
              this.reached.add(state);
              noProbes.sometimes(state);
            },
          },
        },
        timestamps,
        router: { send: (request) => this.route(request.shard, request) as never },
        checkRowsSupported: () => this.checkRowsSupported(),
        checkDropsSupported: () => this.checkDropsSupported(),
        retentionMs: () => this.retentionMs,
        owns: (key) => key.toString('latin1').startsWith(`${shard}/`) || isJobRowKey(key) || isOrderedKey(key),
        overlaps: ({ start }) => made.parts.owns(start),
        addressOf: (node) => `${node}:2500`,
        options,
      });
      made.stateMachine.load(prefixOf(shard), store);
      const joined = group.join({
        nodeId,
        store,
        stateMachine: made.stateMachine,
        leadershipChanged: (leads) => made.leadershipChanged(leads),
      });
      made.leadership.attach(joined);
      return made;
    };
    return { group, stores, hosts: [host('s1', stores[0]), host('s2', stores[1])] };
  }

  private async timestamp(count: number): Promise<Timestamp> {
    if (this.oracleHeld) {
      // The oracle issues the timestamp now and delays its answer. Other requests may receive higher timestamps in the meantime.
      const issued = this.now(count);
      await new Promise<void>((resolve) => this.heldOracle.push(resolve));
      return issued;
    }
    await new Promise<void>((resolve) => this.time.after(100, resolve));
    return this.now(count);
  }

  private async route(shard: ShardId, request: StorageRequest): Promise<StorageResponse> {
    this.routed.push(request);
    await new Promise<void>((resolve) => this.time.after(500, resolve));
    if (this.unreachable.has(shard)) throw new SynodError('unavailable', `shard ${shard} is cut off`);
    return this.send(request);
  }
}
