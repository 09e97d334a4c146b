import { invariant } from '@synod/invariant';
import { DEFAULT_TIMES, type Group, type GroupConfiguration, type NodeId, type ReplicationTimes } from '@synod/groups';
import {
  type Clock,
  type Log,
  type Probes,
  type Random,
  type Scheduler,
  type Store,
  type StoreReader,
  type Timers,
  type Tracer,
  URGENT,
  type Work,
} from '@synod/runtime';
import { identityOf, type Caller } from './auth/caller';
import { Gatekeeper, type AccessCheck } from './auth/gatekeeper';
import type { Security } from './auth/security';
import { SimpleTokens } from './auth/simple-tokens';
import type { TokenProvider } from './auth/token-provider';
import { checkTxnSize } from './auth/txn-size';
import type { BackgroundTasks } from './background-task';
import { AbsentMembers } from './alarms/absent-members';
import { Alarms } from './alarms/alarms';
import { CorruptionAlarm } from './alarms/corruption-alarm';
import { LeaderWatch } from './requests/leader-watch';
import { HistoryLimit } from './alarms/history-limit';
import { LiveBytes } from './alarms/live-bytes';
import { MemberRoom } from './alarms/member-room';
import { Quota, type QuotaLimits, type StorageGauge } from './alarms/quota';
import { AuthBootstrap } from './leader/auth-bootstrap';
import { AutoCompaction } from './leader/auto-compaction';
import { CompactionSteps } from './leader/compaction-steps';
import { LeaderOperations } from './leader/leader-operations';
import { LeaseCommands } from './leader/lease-commands';
import { Lessor } from './leader/lessor';
import type { Retention } from './leader/retention';
import { Separation } from './leader/separation';
import { DIGEST_PERIOD_US, StateDigests } from './leader/state-digests';
import { StateReporter } from './leader/state-reporter';
import { VerifiedPosition } from './leader/verified-position';
import type { MemberOperation } from './membership/member-changes';
import type { Membership } from './membership/membership';
import { AppliedWaits } from './requests/applied-waits';
import { LeaderAccess, requestTimeoutUs, type Waiter } from './requests/leader-access';
import type { LeaderLink } from './requests/leader-link';
import { Leases } from './requests/leases';
import { MemberCommands } from './commands/member-commands';
import { Proposals } from './requests/proposals';
import { ReadGate } from './requests/read-gate';
import { readInSlices } from './requests/sliced-read';
import { TombstoneSurvey } from './requests/tombstone-survey';
import { resultOf } from './commands/result-of';
import { SnapshotViews } from './snapshot/snapshot-views';
import { checkAuthCommand, type AuthCommand } from './state/auth/auth-commands';
import type { AuthSpace } from './state/auth/auth-space';
import { EtcdError } from './state/errors';
import type { KeySpace } from './state/key-space';
import { readRange, readTxn, type Refused } from './state/read';
import { checkOperation, DEFAULT_REQUEST_LIMITS, type RequestLimits } from './state/request-check';
import {
  isReadOnly,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type Revision,
  type TxnRequest,
} from './state/requests';
import { usesReservedOnly } from './state/reserved';
import type { ApplyResult, DeleteRangeResult, PutResult, RangeResult, TxnResult, VersionPlace } from './state/results';
import type { EtcdStateMachine } from './state/state-machine';
import { Watches } from './watch/watches';

export interface CoordinationHostOptions {
  readonly nodeId: NodeId;
  readonly store: Store;
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly log: Log;
    readonly probes: Probes;
    readonly scheduler: Scheduler;
    readonly tracer?: Tracer | undefined;
  };
  /** This member's replica of the coordination service's log. */
  readonly group: Group<ApplyResult>;
  /** State machine that applies the log. */
  readonly machine: EtcdStateMachine;
  /** Background tasks to notify of Paxos and state machine events. `CoordinationHost` registers its own tasks here too. */
  readonly tasks: BackgroundTasks;
  readonly members: Pick<Membership, 'numberOf' | 'includes' | 'progressOf' | 'change'>;
  /** Link for forwarding requests to the leader. Used only while another member is the leader. */
  readonly link: LeaderLink;
  /** Returns the names of the namespaces that are being dropped. */
  readonly fenced?: () => readonly string[];
  readonly hasHungDisk?: () => boolean;
  readonly room?: MemberRoom;
  /** Returns the measured round trip to the other members; 0 if absent. */
  readonly roundTripUs?: () => number;
  /** Provider that issues and checks login tokens. The default, `SimpleTokens`, replicates random tokens through the log. */
  readonly tokens?: TokenProvider | undefined;
  /** Whether to identify a client by its certificate name when it sends no token. */
  readonly certificatesName?: boolean;
  /** Audit log and log of rejected calls. Present only in a secure cluster. */
  readonly security?: Security | undefined;
  /** Limits on a request's size and operation count. The defaults match etcd's. */
  readonly limits?: RequestLimits;
  /** Election timeout, used to derive request timeouts. */
  readonly times?: Pick<ReplicationTimes, 'electionTimeoutUs'>;
  /** Called once if this member's state differs from the state of a majority. */
  readonly stateDiffers?: () => void;
  /** Called if the history for a watch cannot be read. */
  readonly failed?: (error: unknown) => void;
  readonly maintenance?: MaintenanceOptions;
}

export interface MaintenanceOptions {
  /** Storage usage gauge and quota limits. If absent, no quota applies. */
  readonly storage?: { readonly gauge: StorageGauge; readonly limits: QuotaLimits };
  /** Amount of history that automatic compaction keeps; `quota` for as much as the quota allows. If absent, nothing is compacted. */
  readonly retention?: Retention | 'quota' | undefined;
  /** Delay between two corruption checks, which compare the members' states. */
  readonly digestPeriodUs?: number;
}

/**
 * Coordination service on one member. Every member accepts every request:
 * - Writes go to the leader, which appends them to the log.
 * - Linearizable reads wait until this member has caught up with the leader.
 * - Watches deliver events in log order, from this member's own state.
 */
export class CoordinationHost {
  readonly group: Group<ApplyResult>;
  readonly limits: RequestLimits;
  readonly electionTimeoutUs: number;
  readonly watches: Watches;
  readonly snapshots: SnapshotViews;
  readonly alarms: Alarms;
  readonly digests: StateDigests;
  readonly gatekeeper: Gatekeeper;
  readonly leases: Leases;
  readonly leaderWatch: LeaderWatch;
  readonly leaderOperations: LeaderOperations;
  /** Storage quota of this member; undefined if storage is not measured. */
  readonly quota: Quota | undefined;
  readonly room: MemberRoom;
  readonly machine: EtcdStateMachine;
  private readonly waits: AppliedWaits;
  private readonly access: LeaderAccess;
  private readonly gate: ReadGate;
  private readonly proposals: Proposals;

  constructor(private readonly options: CoordinationHostOptions) {
    const { nodeId, store, ports, group, machine, tasks, members, security, maintenance = {} } = options;
    const { limits = DEFAULT_REQUEST_LIMITS, times: { electionTimeoutUs } = DEFAULT_TIMES } = options;
    const { keySpace, keySpaces, authorities } = machine;
    const timeoutUs = requestTimeoutUs(electionTimeoutUs);
    const readBarrier = (): Promise<void> => this.readBarrier();
    this.group = group;
    this.machine = machine;
    this.limits = limits;
    this.room = options.room ?? new MemberRoom();
    this.electionTimeoutUs = electionTimeoutUs;

    // These parts use only this member's own state.
    this.watches = new Watches(keySpaces, store, ports.scheduler, options.failed);
    this.snapshots = new SnapshotViews(store, keySpace, machine.authSpace, ports.scheduler);
    this.leaderWatch = new LeaderWatch(ports, electionTimeoutUs, () => this.hasLeader);
    this.waits = new AppliedWaits(ports.timers, timeoutUs);
    this.alarms = new Alarms(keySpace, store, {
      propose: (change, caller) => this.proposals.propose(change, caller),
      readBarrier,
    });
    const { alarms } = this;

    // These parts work while this member leads. They serve this member's own requests and those that other members forward.
    const commands = new MemberCommands(group, authorities, store);
    const separation = new Separation(ports, keySpaces, store, commands);
    const leaseCommands = new LeaseCommands(ports, commands, alarms);
    const lessor = new Lessor(ports, keySpaces, store, leaseCommands);
    const self = (): bigint => members.numberOf(nodeId);
    const corruption = new CorruptionAlarm(ports, {
      alarms,
      self,
      isMember: (member) => members.includes(member),
      differs: () => options.stateDiffers?.(),
    });
    this.digests = new StateDigests(ports, {
      nodeId,
      group,
      members,
      electionTimeoutUs,
      periodUs: maintenance.digestPeriodUs ?? DIGEST_PERIOD_US,
      alarm: corruption,
      verified: new VerifiedPosition(keySpaces, store, commands),
    });
    const { digests } = this;
    this.leaderOperations = new LeaderOperations(group, keySpaces, store, lessor, digests, members, separation);

    // A write passes through these parts on its way into the log.
    this.access = new LeaderAccess(ports, nodeId, group, this.leaderOperations, options.link, timeoutUs);
    this.gate = new ReadGate(
      ports.timers,
      () => this.catchUpWithLeader(),
      options.roundTripUs ?? (() => 0),
      ports.tracer,
    );
    const tokens = options.tokens ?? new SimpleTokens(ports);
    const identification = security ? 'secure' : options.certificatesName ? 'certificates' : 'tokens';
    this.gatekeeper = new Gatekeeper(authorities, store, tokens, readBarrier, identification, ports.tracer);
    const { storage, retention } = maintenance;
    const live = new LiveBytes(keySpaces, store, ports.timers);
    const history =
      storage !== undefined && retention === 'quota'
        ? new HistoryLimit(ports.timers, {
            keySpace,
            store,
            quotaBytes: storage.limits.quotaBytes,
            freeBytes: () => this.quota?.freeBytes ?? Infinity,
            compact: (revision) => this.compact(revision, false, 'service'),
          })
        : undefined;
    this.quota = storage && new Quota(ports, storage.gauge, live, storage.limits, alarms, this.room, self, history);
    const { access, gate, gatekeeper, quota, room } = this;
    this.proposals = new Proposals({ access, gate, gatekeeper, limits, alarms, quota, room, fenced: options.fenced });
    const { proposals } = this;
    this.leases = new Leases({ ports, store, keySpaces, access, gate, gatekeeper, proposals, electionTimeoutUs });

    tasks.add(
      // This task comes first, because in a new cluster its command must be the first in the log.
      separation,
      alarms,
      // The gatekeeper receives events before the watches. So no watch delivers a change to a user who has lost the permission to read it.
      gatekeeper,
      this.watches,
      lessor,
      digests,
      new StateReporter(nodeId, group, (report) => access.ask({ kind: 'report-state', report })),
      new CompactionSteps(ports.timers, keySpace, store, commands),
      new TombstoneSurvey(keySpace, store, ports.scheduler),
      this.waits,
      this.leaderWatch,
      corruption,
      new AbsentMembers(ports, { alarms, members, commands, electionTimeoutUs }),
      ...(quota === undefined ? [] : [quota]),
      ...(history === undefined ? [] : [history]),
      ...(typeof retention === 'object' ? [new AutoCompaction(ports, retention, this)] : []),
    );
    if (security) tasks.add(new AuthBootstrap({ ...ports, ...security }, machine.authSpace, store, commands));
  }

  /** Logs for audit entries and rejected calls; undefined unless the cluster is secure. */
  get security(): Security | undefined {
    return this.options.security;
  }

  /** Latest revision that this member has applied. */
  get revision(): Revision {
    return this.watches.revision;
  }

  /** Oldest revision that clients can read; −1 before the first compaction. */
  get compactedRevision(): Revision {
    return this.machine.keySpace.meta(this.options.store).compacted;
  }

  get proposalCounts(): LeaderAccess['counts'] {
    return this.access.counts;
  }

  get isLeader(): boolean {
    return this.options.tasks.leads;
  }

  /**
   * Whether this member knows a leader, and can work with it. A member that cannot forward requests, or apply what the leader has chosen,
   * says that it has none, so that its clients go to another member.
   */
  get hasLeader(): boolean {
    const { leader } = this.group.status();
    if (this.room.isAbsent) return false;
    return leader !== undefined && !this.options.link.cannotCall(leader) && this.options.hasHungDisk?.() !== true;
  }

  /** Waits until this member has applied all changes that the cluster acknowledged before the call. */
  readBarrier(): Promise<void> {
    return this.gate.pass();
  }

  /**
   * Waits until this member can serve linearizable requests. In a secure cluster, also waits until the leader has created `root` and
   * enabled authentication.
   */
  async serviceBarrier(): Promise<void> {
    await this.gate.pass();
    if (this.gatekeeper.secure) await this.waits.until(() => this.gatekeeper.meta.enabled);
  }

  /**
   * Reads a range of keys.
   * @param serializable true to read this member's local state without contacting the leader; the result may be stale
   */
  async range(
    request: RangeRequest,
    serializable = false,
    caller: Caller = 'client',
    work: Work = URGENT,
  ): Promise<RangeResult> {
    checkOperation(request, 'client', this.limits);
    if (!serializable) await this.gate.pass();
    if (this.gatekeeper.enabled) await this.demandOperation(request, caller);
    return granted(
      await readInSlices(this.options.store, work, (rows) =>
        readRange(this.keySpaceOf(request, serializable, rows), rows, request),
      ),
    );
  }

  /** Reads a range of keys as a command of the log. This needs no state on this member, but costs the others a write. */
  async rangeByLog(request: RangeRequest): Promise<RangeResult> {
    const txn: TxnRequest = { kind: 'txn', compare: [], success: [request], failure: [] };
    const [response] = resultOf('txn', await this.proposals.propose(txn, 'service')).responses;
    invariant(response?.kind === 'range', 'result-fits-its-command');
    return response;
  }

  async put(request: PutRequest, caller: Caller): Promise<PutResult> {
    checkOperation(request, identityOf(caller), this.limits);
    return resultOf('put', await this.proposals.propose(request, caller));
  }

  /**
   * Starts a put, and reports its outcome to `waiter`.
   * @throws {EtcdError} if the put is rejected at once; `waiter` is then not called
   */
  submitPut(request: PutRequest, caller: Caller, waiter: Waiter): void {
    checkOperation(request, identityOf(caller), this.limits);
    this.proposals.submit(request, caller, waiter);
  }

  async deleteRange(request: DeleteRangeRequest, caller: Caller): Promise<DeleteRangeResult> {
    checkOperation(request, identityOf(caller), this.limits);
    return resultOf('delete-range', await this.proposals.propose(request, caller));
  }

  async txn(request: TxnRequest, caller: Caller, serializable = false, work: Work = URGENT): Promise<TxnResult> {
    if (this.gatekeeper.secure && typeof caller === 'object') checkTxnSize(request, caller, this.limits);
    checkOperation(request, identityOf(caller), this.limits);
    if (!isReadOnly(request)) return resultOf('txn', await this.proposals.propose(request, caller));
    if (!serializable) await this.gate.pass();
    if (this.gatekeeper.enabled) await this.demandOperation(request, caller);
    return granted(
      await readInSlices(this.options.store, work, (rows) =>
        readTxn(this.keySpaceOf(request, serializable, rows), rows, request),
      ),
    );
  }

  /**
   * Compacts the history. Afterwards, `revision` is the oldest readable revision.
   * @param physical true to wait until this member has deleted the compacted data from its store
   */
  async compact(revision: Revision, physical: boolean, caller: Caller = 'client'): Promise<Revision> {
    const result = resultOf('compacted', await this.proposals.propose({ kind: 'compact', revision }, caller));
    if (physical) await this.historyRemoved(revision);
    return result.revision;
  }

  /** Raises the revision, and compacts all history. All members must support the command. */
  async raiseRevision(revision: Revision, caller: Caller = 'client'): Promise<void> {
    resultOf('compacted', await this.proposals.propose({ kind: 'raise-revision', revision }, caller));
  }

  /**
   * Changes users or roles.
   * @returns the store's current revision
   */
  async administer(command: AuthCommand, caller: Caller): Promise<Revision> {
    checkAuthCommand(command);
    return resultOf('auth-changed', await this.proposals.propose(command, caller)).revision;
  }

  /**
   * Performs a linearizable read of users and roles.
   * @param question permission check; the default allows every caller
   */
  async directory<T>(
    read: (space: AuthSpace, store: Store) => T,
    caller: Caller,
    question: AccessCheck = () => undefined,
  ): Promise<T> {
    await this.gate.pass();
    await this.gatekeeper.require(caller, question);
    return read(this.machine.authSpace, this.options.store);
  }

  /**
   * Sends a membership change to the leader.
   * @returns the configuration after the change
   */
  async changeMembers(operation: MemberOperation): Promise<GroupConfiguration> {
    const { refusal, configuration } = await this.access.ask({ kind: 'change-members', operation });
    if (refusal !== undefined) throw new EtcdError(refusal);
    invariant(configuration !== undefined, 'result-fits-its-command');
    return configuration;
  }

  /**
   * Transfers leadership from this member to another one.
   * @throws {EtcdError} if this member is not the leader, if the other member has no vote, or if the transfer is not confirmed in time
   */
  async moveLeader(to: NodeId): Promise<void> {
    const result = await this.group.transferLeadership(to);
    switch (result.kind) {
      case 'transferred':
        return;
      case 'not-leader':
        throw new EtcdError('not-leader');
      case 'no-such-voter':
        throw new EtcdError('bad-leader-transferee');
      case 'not-transferred':
        throw new EtcdError('leader-transfer-timed-out');
    }
  }

  /** Waits until this member has removed the history before `revision`. The timeout restarts whenever the removal makes progress. */
  private async historyRemoved(revision: Revision): Promise<void> {
    const progress = (): VersionPlace => this.machine.keySpace.meta(this.options.store).removedBefore;
    while (progress().revision < revision) {
      const before = progress();
      await this.waits.until(() => progress().revision !== before.revision || progress().sub !== before.sub);
    }
  }

  private keySpaceOf(request: RangeRequest | TxnRequest, serializable: boolean, rows: StoreReader): KeySpace {
    // An operator needs serializable reads to compare the members, and the internal keys to see the state of the cluster.
    if (this.alarms.isDisputed && !serializable && !usesReservedOnly(request)) throw new EtcdError('corrupt');
    const keySpace = this.machine.keySpaces.usedBy(this.options.store, request);
    // A long read keeps its rows even if the leader's snapshot replaces the state meanwhile, so it must keep their prefix too.
    return rows === this.options.store ? keySpace : keySpace.copy();
  }

  private demandOperation(request: RangeRequest | TxnRequest, caller: Caller): Promise<void> {
    return this.gatekeeper.require(caller, (authorities, store, authority) =>
      authorities.refuseOperation(store, authority, request),
    );
  }

  /** Waits until this member has caught up with the leader's current log position. */
  private async catchUpWithLeader(): Promise<void> {
    this.room.checkPresent();
    const { applied } = await this.access.ask({ kind: 'barrier' });
    await this.waits.until(() => this.group.status().appliedThrough >= applied);
  }
}

function granted<T>(result: T | Refused): T {
  if (typeof result === 'object' && result !== null && 'error' in result) throw new EtcdError(result.error);
  return result;
}
