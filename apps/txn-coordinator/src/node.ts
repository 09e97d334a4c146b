import { identifyWith, type Guard, Permit } from '@synod/access';
import { type Coordination, LinkReport, Registration } from '@synod/metadata';
import { coordinatorProtocol, type CoordinatorRequest, type CoordinatorResponse, commitBytesOf } from '@synod/messages';
import { DirectClient, Routing, ShardRouter, SnapshotHolds, TimestampClient } from '@synod/routing';
import {
  type Caller,
  type Channels,
  type Clock,
  type Demand,
  KEY_COST_BYTES,
  type Log,
  Patience,
  type Probes,
  type Random,
  type RequestObserver,
  type Scheduler,
  serveRequests,
  type Timers,
  type Tracer,
  type Transport,
  type Work,
} from '@synod/runtime';
import { SnapshotReader, TransactionClient } from '@synod/store-client';
import { Commits, SMALL_COMMIT_BYTES } from './commits';
import { Lockstep } from './lockstep';
import { COORDINATOR_DEFAULTS, type CoordinatorOptions } from './options';
import { AUDIENCES, authorizeOutcome } from './request-access';
import { ThinTransactions } from './thin-transactions';

export interface CoordinatorIdentity {
  readonly nodeId: string;
  readonly incarnation: string;
  /** Address at which clients reach this coordinator. */
  readonly address: string;
  readonly httpAddress?: string;
}

export interface CoordinatorParts {
  readonly identity: CoordinatorIdentity;
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly transport: Transport;
    readonly channels?: Channels | undefined;
    readonly coordination: Coordination;
    readonly log: Log;
    readonly probes: Probes;
    readonly scheduler: Scheduler;
    readonly zone?: string | undefined;
    readonly tracer?: Tracer | undefined;
    readonly requests?: RequestObserver | undefined;
  };
  readonly guard: Guard;
  /** Addresses of the consensus members, which issue timestamps. */
  readonly oracle: readonly string[];
  readonly options?: Partial<CoordinatorOptions>;
  /** Called when `obstacle` may have changed. */
  readonly readinessChanged?: () => void;
  /** Called when background work throws. This indicates a bug, so the process must exit. */
  readonly fault: (error: unknown) => void;
}

/**
 * Transaction coordinator: issues read timestamps, commits transactions in two phases, and answers queries for outcomes. If it crashes,
 * other coordinators and the shards finish its transactions.
 */
export class CoordinatorNode {
  readonly thin: ThinTransactions;
  /** Transaction client that the coordinator uses to run one-shot (single-request) transactions on behalf of its callers. */
  readonly transactions: TransactionClient;
  readonly routing: Routing;
  readonly links: LinkReport;
  private readonly router: ShardRouter;
  private readonly timestamps: TimestampClient;
  private readonly holds: SnapshotHolds;
  private readonly commits: Commits;
  private readonly registration: Registration;
  private readonly options: CoordinatorOptions;

  constructor(private readonly parts: CoordinatorParts) {
    const { ports, identity, oracle } = parts;
    this.options = { ...COORDINATOR_DEFAULTS, ...parts.options };
    this.routing = new Routing(ports);
    this.router = new ShardRouter(ports, this.routing);
    this.timestamps = new TimestampClient(ports, () => oracle, this.routing);
    this.commits = new Commits(
      {
        ...ports,
        shards: this.router,
        routing: this.routing,
        lockstep: new Lockstep(ports, this.router.roundTripUs),
        patience: new Patience(ports.clock, this.options.prepareUs),
      },
      this.options,
    );
    this.holds = new SnapshotHolds(ports, this.routing.store, this.router);
    const reader = new SnapshotReader(this.router);
    const { routing, router, timestamps, commits, holds } = this;
    this.transactions = new TransactionClient(ports, {
      routing,
      router,
      reader,
      timestamps,
      holds,
      committer: commits,
      direct: new DirectClient(ports, router, timestamps),
    });
    this.thin = new ThinTransactions(
      identity.nodeId,
      { ...ports, routing, router, reader, timestamps, commits, holds },
      this.options,
    );
    this.links = new LinkReport(ports.clock, () => routing.routes.broken());
    this.registration = new Registration(
      ports,
      { service: 'txn-coordinator', ...identity, zone: ports.zone },
      parts.readinessChanged,
      this.links,
    );
  }

  /** Starts serving requests. Registers this node once the cluster has been bootstrapped. */
  start(): void {
    this.serve();
    this.bootstrapped().then(
      () => this.register(),
      (error: unknown) => this.parts.fault(error),
    );
  }

  /** Starts to answer requests. Clients find this node only after `register`. */
  serve(): void {
    serveRequests<CoordinatorRequest, CoordinatorResponse>(
      this.parts.ports,
      coordinatorProtocol(),
      (request, caller, work) => this.handle(request, caller, work),
      {
        identify: identifyWith(this.parts.guard, 'synod.txn.v1.TransactionCoordinator/Exchange'),
        inflightMax: this.options.inflightMax,
        schedule: { ...this.parts.ports, demandOf },
        clusterId: () => this.routing.cluster?.clusterId,
        storeVersion: () => this.routing.store.version,
        failed: (error) => this.parts.fault(error),
      },
    );
  }

  /** Registers this node, so that clients can find it. */
  register(address: string = this.parts.identity.address): void {
    this.registration.update({ address });
  }

  /** Drains the node: rejects new clients, and waits up to `atMostUs` for in-flight commits. Call `stop` afterwards. */
  async drain(atMostUs: number): Promise<void> {
    await Promise.all([this.registration.stop(), this.commits.drain(atMostUs)]);
  }

  /** Stops the node immediately, without waiting for commits in progress. */
  async stop(): Promise<void> {
    await this.registration.stop();
    this.thin.stop();
    this.commits.stop();
    this.holds.close();
    this.timestamps.close();
    this.router.close();
    this.routing.close();
  }

  /** Returns the reason why the coordinator is not ready; undefined if the coordinator is ready. */
  obstacle(): string | undefined {
    if (this.routing.cluster === undefined)
      return this.routing.upgradeObstacle ?? 'the cluster is not bootstrapped yet';
    return this.registration.registered ? undefined : 'not registered yet';
  }

  /**
   * Waits until the cluster is created, and returns its id.
   * @throws {SynodError} if this version of Synod does not support the cluster
   */
  async bootstrapped(): Promise<string> {
    return (await this.routing.ready()).clusterId;
  }

  /** Number of commits in progress, and number of open client sessions, for metrics. */
  get load(): { readonly commits: number; readonly sessions: number } {
    return { commits: this.commits.size, sessions: this.thin.size };
  }

  private async handle(
    request: CoordinatorRequest,
    caller: Caller | undefined,
    work: Work,
  ): Promise<CoordinatorResponse> {
    const admitted = this.parts.guard.admit(caller, request.kind, AUDIENCES[request.kind]);
    const permit = admitted instanceof Permit ? admitted : await admitted;
    switch (request.kind) {
      case 'begin':
        return { kind: 'begun', readTs: await this.timestamps.next() };
      case 'commit':
        permit.checkFootprint(request);
        permit.checkOwnTxn(request.attempt.txn);
        return { kind: 'outcome', ...(await this.commits.commit(request.attempt, request, work)) };
      case 'outcome':
        authorizeOutcome(request.txn, permit);
        return { kind: 'outcome', ...(await this.commits.outcome(request.txn, request.attempt)) };
    }
  }
}

/** Returns the needs of a request for the scheduler. A commit that has started is never dropped, because its locks would stay. */
function demandOf(request: CoordinatorRequest): Demand | undefined {
  if (request.kind !== 'commit') return undefined;
  const writtenBytes = Math.min(commitBytesOf(request), SMALL_COMMIT_BYTES);
  return {
    lane: 'write',
    bytes: (request.reads.length + request.writes.length) * KEY_COST_BYTES + writtenBytes,
  };
}
