import { mutationBytes, storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import type { ClusterRecord } from '@synod/metadata';
import {
  type Call,
  type Delivery,
  type ErrorResponse,
  orWithin,
  pause,
  type StoreFeature,
  SynodError,
  Turnstile,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ClientPorts } from '../ports';
import type { Routing } from '../routing/routing';
import { FailoverClient } from './send/failover-client';
import { AttestedReads, wantsAttester } from './send/attested-reads';
import type { ShardMap } from '../routing/shard-map';

export type StorageAnswer = Exclude<StorageResponse, ErrorResponse>;

export interface ShardRequestOptions {
  /** Call on whose behalf the request is sent. */
  readonly call?: Call | undefined;
  /** Time limit for the whole request, including the search for the leader. A limit of `call` replaces it. */
  readonly timeoutUs?: number;
  readonly delivery?: Delivery;
}

const DEFAULT_TIMEOUT_US = 5_000_000;
/** Time limit for the answer of one node. After this time, the client tries another node, unless the first still works on the request. */
const TRY_TIMEOUT_US = 2_000_000;
/** Time added to a write's timeout for each byte. Large writes take longer on a slow disk, and an early retry would only add load. */
const TRY_US_PER_BYTE = 10;
/** Number of pages that a client reads at a time. */
const PAGES_MAX = 64;
/** Pauses between two looks at the map while a split ends. The longest also passes between two reads of the map from the cluster. */
const SPLIT_PAUSE_US = { min: 1_000, max: 500_000 };
/** Requests without an attester whose senders need to know the round trip. */
const FREQUENT = new Set<StorageRequest['kind']>(['mutate', 'commit-one-phase', 'get-recent']);

/** Sends requests to the leaders of shards. */
export class ShardRouter {
  /** Queue for pages. A page needs an answer from every node, so nodes that each refused other requests would complete none. */
  readonly pages: Turnstile;
  private readonly failover: FailoverClient<StorageRequest, StorageResponse>;
  private readonly attested: AttestedReads;
  private isRefreshingMap = false;

  constructor(
    private readonly ports: ClientPorts,
    readonly routing: Routing,
  ) {
    this.failover = new FailoverClient<StorageRequest, StorageResponse>(
      ports,
      storageProtocol(),
      () => routing.cluster?.clusterId,
      emptyRead(0),
    );
    this.pages = new Turnstile({ clock: ports.clock, timers: ports.timers, closed: this.closed }, PAGES_MAX);
    this.attested = new AttestedReads(ports, routing, (address, request, timeoutUs) =>
      this.failover.askAt(address, request, timeoutUs),
    );
  }

  /** Returns the measured round trip from this process to a quorum of a shard; 0 while it is unknown. */
  readonly roundTripUs = (): number => this.attested.attesters.roundTrip.us;

  /**
   * Sends a request to the leader of a shard. A `get-recent` request goes to a near replica first.
   * @throws {SynodError} `outcome-unknown` if a write may have taken effect; `unavailable` or `overloaded` if no leader answered in time;
   * otherwise the error that the leader returned
   */
  request(shard: ShardId, request: StorageRequest, options: ShardRequestOptions = {}): Promise<StorageAnswer> {
    const { routing, ports, failover } = this;
    const target =
      request.kind === 'get-recent' ? routing.anyReplica(shard, ports.random.below(1 << 16)) : routing.shard(shard);
    const call = this.callOf(options);
    const rules = {
      effect: onlyReads(request) ? 'read' : 'idempotent',
      tryTimeoutUs: TRY_TIMEOUT_US + TRY_US_PER_BYTE * writtenBytes(request),
      delivery: options.delivery,
      isPatient: true,
    } as const;
    if (routing.store.supports('attested-reads')) {
      if (wantsAttester(request)) return this.attested.read(request, (read) => failover.ask(target, read, call, rules));
      if (FREQUENT.has(request.kind)) this.attested.measure(shard);
    }
    return failover.ask(target, request, call, rules);
  }

  /** Waits until the shards of the cluster are known. Unlike `Routing.ready`, the wait ends with its call and with `close`. */
  async ready(options: ShardRequestOptions): Promise<ClusterRecord> {
    const { routing, ports, closed } = this;
    return (
      routing.cluster ??
      waitFor({ ...ports, closed }, this.callOf(options), routing.ready(), 'the start of the cluster')
    );
  }

  /** Reads the shard map as `Routing.readMap` does. The wait ends with its call and with `close`. */
  async readMap(options: ShardRequestOptions = {}): Promise<ShardMap> {
    const { routing, ports, closed } = this;
    await this.ready(options);
    return waitFor({ ...ports, closed }, this.callOf(options), routing.readMap(), 'the map of the shards');
  }

  /**
   * Handles the failure of a request that was routed by `stale`. If its shard has split, waits for a newer map, by which the caller then
   * routes again.
   * @throws `error` unless it is `wrong-shard`; `unavailable` if the split does not end in time
   */
  async followSplit(error: unknown, stale: ShardMap, options: ShardRequestOptions = {}): Promise<void> {
    if (!(error instanceof SynodError) || error.kind !== 'wrong-shard') throw error;
    const { routing, ports, closed } = this;
    const call = this.callOf(options);
    for (let us = SPLIT_PAUSE_US.min; routing.map === stale; us = Math.min(Math.ceil(1.3 * us), SPLIT_PAUSE_US.max)) {
      call.signal?.throwIfAborted();
      closed.throwIfAborted();
      if (ports.clock.monotonicUs() >= call.deadlineUs)
        throw new SynodError('unavailable', 'a shard has not finished its split in time; see "synod shards"', {
          cause: error,
        });
      // The new map normally arrives through a watch, but the member that serves the watch may be cut off.
      if (us === SPLIT_PAUSE_US.max) void this.refreshMap();
      await pause({ ...ports, closed }, call, us);
    }
  }

  /** Reports whether the cluster has a feature. A negative answer of the cache is checked, because the cache may be stale. */
  async supports(feature: StoreFeature, options: ShardRequestOptions): Promise<boolean> {
    const { routing, ports, closed } = this;
    if (routing.store.supports(feature)) return true;
    await this.ready(options);
    return waitFor(
      { ...ports, closed },
      this.callOf(options),
      routing.store.readSupports(feature),
      'the version of the store',
    );
  }

  /**
   * Checks that the cluster has a feature.
   * @param name name of the feature in the error message
   * @throws {SynodError} `failed-precondition` during an upgrade
   */
  async require(feature: StoreFeature, name: string, options: ShardRequestOptions): Promise<void> {
    if (await this.supports(feature, options)) return;
    throw new SynodError('failed-precondition', `${name} needs a finished upgrade; run "synod upgrade finalize"`);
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
    this.failover.close();
  }

  private async refreshMap(): Promise<void> {
    if (this.isRefreshingMap) return;
    this.isRefreshingMap = true;
    await Promise.allSettled([
      this.routing.readMap(),
      pause({ ...this.ports, closed: this.closed }, UNLIMITED, SPLIT_PAUSE_US.max),
    ]);
    this.isRefreshingMap = false;
  }

  private callOf({ call = UNLIMITED, timeoutUs = DEFAULT_TIMEOUT_US }: ShardRequestOptions): Call {
    return orWithin(call, this.ports.clock, timeoutUs);
  }
}

/** Returns a request without an effect that every release answers. */
function emptyRead(shard: ShardId): StorageRequest {
  return { kind: 'read', shard, keys: [], readTs: 0n };
}

function onlyReads(request: StorageRequest): boolean {
  switch (request.kind) {
    case 'identify':
    case 'digest':
    case 'show-dispute':
    case 'ping':
    case 'attest':
    case 'get':
    case 'get-recent':
    case 'read-index':
    case 'read':
    case 'scan':
    case 'list':
    case 'changes':
    case 'survey':
    // A claim changes no data, so a lost answer leaves no outcome in doubt.
    case 'claim':
    case 'release':
    case 'status':
    // The founding changes no data either.
    case 'found-span':
      return true;
    case 'mutate':
    case 'prepare':
    case 'commit-one-phase':
    case 'inherit':
    case 'expel':
    case 'settle-dispute':
    case 'hold':
    case 'raise-floor':
    case 'decide':
    case 'resolve':
      return false;
  }
}

function writtenBytes(request: StorageRequest): number {
  if (request.kind === 'inherit') return request.command.length;
  if (request.kind === 'mutate') return request.mutations.reduce((sum, each) => sum + mutationBytes(each), 0);
  return 'writes' in request ? request.writes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0) : 0;
}
