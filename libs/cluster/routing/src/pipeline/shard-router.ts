// A call passes four stages on the way to its shards. Each has a folder.
//   1. admit    bounds memory, and ends each call at its deadline. In an overload, one rule (`AdmissionWindow`) limits the work
//               that leaves a queue.
//   2. divide   finds the shards of the keys, and again after `wrong-shard`. No other stage knows that shards split.
//   3. batch    gives the operations for a shard one request, and sends the requests of a busy client in waves
//   4. send     finds and confirms the leader, and repeats a request under one `Backoff` and one `RetryBudget`
// The stages learn the facts about a request from its declaration in @synod/messages. A request that names its shard skips 2 and 3.
// Source: `plan.rs` of TiKV's Rust client.
import {
  type AnswerTo,
  declarationOf,
  type RequestOf,
  storageProtocol,
  type StorageRequest,
  type StorageResponse,
} from '@synod/messages';
import type { ClusterRecord } from '@synod/metadata';
import {
  type Call,
  type Cancel,
  type Delivery,
  type StoreFeature,
  SynodError,
  Turnstile,
  waitFor,
  type WaitPorts,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import type { Routing } from '../routing/routing';
import type { ShardMap } from '../routing/shard-map';
import { callOf, type Limits } from './admit/limits';
import { Divider } from './divide/divider';
import { AttestedReads, type OwnReplicas, type ReadRequest, wantsAttester } from './send/attested-reads';
import { FailoverClient } from './send/failover-client';

export interface ShardRequestOptions extends Limits {
  readonly delivery?: Delivery;
}

/** Time limit for the answer of one node. After this time, the client tries another node, unless the first still works on the request. */
const TRY_TIMEOUT_US = 2_000_000;
/** Time added to a write's timeout for each byte. Large writes take longer on a slow disk, and an early retry would only add load. */
const TRY_US_PER_BYTE = 10;
/** Number of pages that a client reads at a time. */
const PAGES_MAX = 64;
/** Requests without an attester whose senders need to know the round trip. */
const FREQUENT = new Set<StorageRequest['kind']>(['mutate', 'increment', 'commit-one-phase', 'get-recent']);

/** Sends requests to the leaders of shards. */
export class ShardRouter {
  /** Queue for pages. A page needs an answer from every node, so nodes that each refused other requests would complete none. */
  readonly pages: Turnstile;
  readonly divider: Divider;
  /** Ports for waits and pauses that end with `close`. */
  readonly waits: WaitPorts & Pick<ClientPorts, 'random'>;
  private readonly stopFollowing: Cancel;
  private readonly failover: FailoverClient<StorageRequest, StorageResponse>;
  private readonly attested: AttestedReads;

  constructor(
    private readonly ports: ClientPorts,
    readonly routing: Routing,
    own?: OwnReplicas,
  ) {
    this.failover = new FailoverClient(
      { ...ports, routes: routing.routes },
      storageProtocol(),
      () => routing.cluster?.clusterId,
      emptyRead(0),
    );
    this.stopFollowing = routing.onRestart(({ address }) => this.failover.reconnect(address));
    this.waits = { clock: ports.clock, timers: ports.timers, random: ports.random, closed: this.closed };
    this.pages = new Turnstile(this.waits, PAGES_MAX);
    this.divider = new Divider(this.waits, routing);
    this.attested = new AttestedReads(
      ports,
      routing,
      (address, request, timeoutUs) => this.failover.askAt(address, request, timeoutUs),
      own,
    );
  }

  /** Returns the measured round trip from this process to a quorum of a shard; 0 while it is unknown. */
  readonly roundTripUs = (): number => this.attested.attesters.roundTrip.us;

  /**
   * Sends a request to the leader of a shard. A `get-recent` request goes to a near replica first.
   * @throws {SynodError} `outcome-unknown` if a write may have taken effect; `unavailable` or `overloaded` if no leader answered in time;
   * otherwise the error that the leader returned
   */
  send<const R extends StorageRequest>(request: R, options: ShardRequestOptions = {}): Promise<AnswerTo<R>> {
    const { routing, ports, failover, attested } = this;
    const { kind, shard } = request;
    const { writtenBytes } = declarationOf(request);
    const call = callOf(options, this.ports.clock);
    const target =
      kind === 'get-recent' ? routing.anyReplica(shard, ports.random.below(1 << 16)) : routing.shard(shard);
    const tryTimeoutUs = TRY_TIMEOUT_US + TRY_US_PER_BYTE * (writtenBytes?.(request) ?? 0);
    const rules = { tryTimeoutUs, delivery: options.delivery, isPatient: true };
    if (wantsAttester(request))
      return attested.read(request, (read) => failover.ask(target, read, call, rules), call) as Promise<AnswerTo<R>>;
    if (FREQUENT.has(kind)) attested.measure(shard);
    return failover.ask(target, request, call, rules);
  }

  /** Runs a read of shards that this very process leads. One attester confirms them all, so that none has to ask its followers. */
  readHere<R extends RequestOf<'get' | 'list'>>(
    request: R,
    run: (request: R) => Promise<AnswerTo<R['kind']>>,
  ): Promise<AnswerTo<R['kind']>> {
    const send = async (read: ReadRequest): Promise<AnswerTo<'get' | 'list'>> => run(read as R);
    return this.attested.read(request, send) as Promise<AnswerTo<R['kind']>>;
  }

  /**
   * Refuses a call that asks for a feature of a later store version than the cluster has. The sender must check, because a node of the
   * previous release ignores unknown fields.
   * @param name use of the feature, as the error names it
   * @throws {SynodError} `failed-precondition` until the upgrade is finalized
   */
  async require(feature: StoreFeature, name: string, options: ShardRequestOptions): Promise<void> {
    const { store } = this.routing;
    const call = callOf(options, this.ports.clock);
    await this.ready({ call });
    if (store.supports(feature)) return;
    // The cache may not have seen the end of the upgrade yet.
    if (await waitFor(this.waits, call, store.readSupports(feature), 'the version of the store')) return;
    throw new SynodError('failed-precondition', `${name} needs a finished upgrade; run "synod upgrade finalize"`);
  }

  /** Waits until the shards of the cluster are known. Unlike `Routing.ready`, the wait ends with its call and with `close`. */
  async ready(options: ShardRequestOptions): Promise<ClusterRecord> {
    const { routing } = this;
    if (routing.cluster !== undefined) return routing.cluster;
    try {
      return await waitFor(this.waits, callOf(options, this.ports.clock), routing.ready(), 'the start of the cluster');
    } catch (error) {
      const { upgradeObstacle } = routing;
      if (upgradeObstacle === undefined || !(error instanceof SynodError) || error.kind !== 'unavailable') throw error;
      throw new SynodError('unavailable', upgradeObstacle, { cause: error });
    }
  }

  /** Reads the shard map as `Routing.readMap` does. The wait ends with its call and with `close`. */
  async readMap(options: ShardRequestOptions = {}): Promise<ShardMap> {
    await this.ready(options);
    return waitFor(this.waits, callOf(options, this.ports.clock), this.routing.readMap(), 'the map of the shards');
  }

  /** Signal that aborts in `close`. */
  get closed(): AbortSignal {
    return this.failover.closed;
  }

  /** Returns the address of a shard's probable leader; undefined if it is unknown. */
  leaderOf(shard: ShardId): string | undefined {
    return this.routing.shard(shard).leader;
  }

  /**
   * Asks each voter of a shard once. Returns true if a voter says that it knows no leader, and the voters that run and do not say so are
   * no majority. Silence proves nothing.
   * @param voters address of each voter; undefined for a node that does not run
   */
  async isLeaderless(shard: ShardId, voters: readonly (string | undefined)[], call: Call): Promise<boolean> {
    const knowsNoLeader = (address: string): Promise<boolean> =>
      this.failover.askAt(address, emptyRead(shard), call.timeoutUs, call.signal).then(
        () => false,
        (error: unknown) => {
          if (!(error instanceof SynodError)) throw error;
          // A missing hint is no sign: a node also gives none if it lacks the address of its leader.
          return error.details.reason === 'no-leader';
        },
      );
    const running = voters.filter((address) => address !== undefined);
    const denials = (await Promise.all(running.map(knowsNoLeader))).filter(Boolean).length;
    return denials > 0 && 2 * (running.length - denials) <= voters.length;
  }

  close(): void {
    this.stopFollowing();
    this.failover.close();
  }
}

/** Returns a request without an effect. */
export function emptyRead(shard: ShardId): StorageRequest {
  return { kind: 'read', shard, keys: [], readTs: 0n };
}
