import { invariant } from '@synod/invariant';
import {
  changeIn,
  type ChosenEntry,
  type Delivery,
  DEFAULT_LIMITS,
  type Effects,
  type Envelope,
  formatBallot,
  initialConfiguration,
  leaseTerms,
  Replica,
  type ReplicaId,
} from '@synod/paxos';
import { NodeRemoved, pipelineDepth, Ticker, type Traffic } from '@synod/runtime';
import type {
  GroupBootstrap,
  GroupConfiguration,
  GroupId,
  GroupMember,
  GroupOptions,
  GroupStatus,
  NodeId,
  ReconfigurableGroup,
} from './api';
import { Backlog } from './disk/backlog';
import { LazyFlushes } from './disk/lazy-flushes';
import { putGroupState, readGroupState, slotPrefix } from './disk/group-states';
import { reachesLess } from './fitness/judge';
import type { SickPeer } from './fitness/table';
import { HostedGroup } from './hosted-group';
import { Erasures } from './moves/erasures';
import { LogArchives } from './moves/log-archives';
import { WriteLoad } from './moves/write-load';
import { NodeLog, type LoggedRecord } from './disk/node-log';
import {
  DEFAULT_BACKLOG_BYTES,
  DEFAULT_LOG_LIMITS,
  DEFAULT_TIMES,
  type LogLimits,
  type MoveOptions,
  type ReplicaHostOptions,
  type ReplicationTimes,
} from './options';
import type { PeerClocks } from './peers/peer-clocks';
import { Peers } from './peers/peers';
import { RecoveredGroups } from './disk/recovered-groups';
import { Room } from './peers/room';
import { wrongDataFolderError, otherInitialMembersError, lostLogError, lostStoreError } from './startup-errors';
import { type SnapshotInstallEvents, SnapshotInstalls } from './snapshots/snapshot-installs';
import { SnapshotServer } from './snapshots/snapshot-server';
import { readConfiguration, writeConfiguration } from './disk/stored-configurations';
import { SyncTime } from './disk/sync-time';

/** Number of flush periods between two flushes of a node that applies nothing. */
const IDLE_FLUSH_PERIODS = 10;
/** Number of ticks that a round trip may take. A replica sends a message again after five. */
const TICKS_PER_ROUND_TRIP_MAX = 3;

/**
 * Host for one node's replicas of many Paxos groups. The groups share a write-ahead log, a store and one connection per peer.
 *
 * The host processes one batch per event-loop turn. It feeds queued inputs to the replicas and logs their records together. It then applies
 * chosen commands in one store transaction and answers the callers. Paxos promises and votes are sent only once they are durable.
 */
export class ReplicaHost {
  readonly room: Room;
  private readonly groups_ = new Map<GroupId, HostedGroup<unknown>>();
  private readonly dirty = new Set<HostedGroup<unknown>>();
  /** Latest catch-up request of each group that waits for the disk. */
  private readonly heldRequests = new Map<HostedGroup<unknown>, Envelope>();
  private readonly recovered = new RecoveredGroups();
  private readonly peers: Peers;
  private readonly times: ReplicationTimes;
  private readonly logLimits: LogLimits;
  private readonly snapshotServer: SnapshotServer;
  private readonly snapshotInstalls: SnapshotInstalls;
  private readonly archives: LogArchives;
  private readonly load: WriteLoad;
  private readonly erasures: Erasures;
  private readonly syncTime: SyncTime;
  private log!: NodeLog;
  private backlog_!: Backlog;
  private turnScheduled = false;
  private stopped = false;
  private closed = false;
  /** Number of tick periods in which any replica has waited. */
  private periods = 0;
  /** Tickers of the running host; undefined before `start`. */
  private tickers: { readonly replicas: Ticker; readonly flushes: Ticker } | undefined;

  private constructor(private readonly options: ReplicaHostOptions) {
    this.times = options.times ?? DEFAULT_TIMES;
    this.logLimits = options.logLimits ?? DEFAULT_LOG_LIMITS;
    const { identity, store, ports } = options;
    this.archives = new LogArchives({
      store,
      ports,
      groups: this.groups_,
      tailFlushes: this.logLimits.tailFlushes ?? 0,
      spareBytes: options.moves?.spareBytes,
      isResponsive: ({ nodeId = '', incarnation }) => this.isResponsive(nodeId, incarnation),
      storeFailed: (error) => this.fail(error),
    });
    this.load = new WriteLoad(ports.clock);
    this.erasures = new Erasures(store, ports.timers, (error) => this.fail(error));
    this.syncTime = new SyncTime(ports.clock);
    this.room = new Room(ports.probes, {
      nodeId: identity.nodeId,
      groups: this.groups_,
      isResponsive: (nodeId, incarnation) => this.isResponsive(nodeId, incarnation),
      loggedBytes: () => this.log.appendedBytes,
      pendingBytes: () => this.backlog.bytes,
    });
    this.peers = new Peers(options, this.times, {
      room: this.room,
      syncTime: this.syncTime,
      groups: this.groups_,
      archives: this.archives,
      hasRoom: () => this.backlog.hasRoom(),
      destroy: (group) => this.destroy(group),
    });
    const bulk = { ...ports, transport: ports.bulkTransport ?? ports.transport };
    this.snapshotServer = new SnapshotServer(
      identity.clusterId,
      bulk,
      store,
      this.archives,
      (id) => {
        const group = this.groups_.get(id);
        if (group === undefined) return undefined;
        const { options, bootstrap, configuration, awaitsRebuild } = group;
        const pauseUs = (workUs: number): number => this.movePauseUs(id, workUs);
        return { prefix: options.prefix, initialMembers: bootstrap.members, configuration, awaitsRebuild, pauseUs };
      },
      (error) => this.fail(error),
    );
    const events: SnapshotInstallEvents = {
      turn: () => this.turn(),
      awaitRoom: (group, bytes) => this.room.paceSnapshot(group, bytes),
      installed: ({ bootstrap, self, state }) =>
        options.observer?.installed(bootstrap.group, self, state.appliedThrough),
      storeFailed: (error) => this.fail(error),
    };
    this.snapshotInstalls = new SnapshotInstalls(identity.clusterId, bulk, store, events, options.moves);
  }

  /**
   * Opens the log and replays its records.
   * @throws {SynodError} `corrupt` if the log is corrupt or contains unknown records; `failed-precondition` if a later release wrote it
   */
  static async open(options: ReplicaHostOptions): Promise<ReplicaHost> {
    const host = new ReplicaHost(options);
    host.log = await NodeLog.open({
      disk: options.ports.disk,
      folder: options.walFolder,
      segmentBytes: host.logLimits.segmentBytes,
      onRecord: (record) => host.recovered.add(record),
    });
    const { backlogBytes = DEFAULT_BACKLOG_BYTES } = host.logLimits;
    host.backlog_ = new Backlog([host.log, options.store], backlogBytes, (error) => host.fail(error));
    if (options.moves !== undefined) await host.resumeMoves(options.moves);
    return host;
  }

  get backlog(): Backlog {
    return this.backlog_;
  }

  /** Returns all groups in the log of this node. The node must not bootstrap these groups again. */
  loggedGroups(): GroupBootstrap[] {
    return [...this.recovered.bootstraps(), ...[...this.groups_.values()].map((group) => group.bootstrap)];
  }

  /** Reports whether a replica was removed from this node, and therefore must never start again. */
  hasTombstone(group: GroupId, replicaId: ReplicaId): boolean {
    return this.log.register.hasTombstone(group, replicaId);
  }

  /**
   * Writes a log record saying that this node is joining a running group. Call this method once per new replica, before `preload` and
   * `addGroup`.
   * Invariant `new-replica-starts-empty`: the data of an earlier replica is erased first.
   * @param configuration chosen configuration that lists this node as a learner
   */
  async join({ group, members }: GroupBootstrap, configuration: GroupConfiguration): Promise<void> {
    await this.erasures.finished(group);
    if (this.stopped) return;
    invariant(!this.log.register.holds(group), 'new-replica-starts-empty', () => group);
    const { appliedThrough } = readGroupState(this.options.store, group);
    if (appliedThrough > 0) throw lostLogError(`group ${group} was applied here through ${appliedThrough}`);
    const bootstrap: LoggedRecord = { group, record: { kind: 'bootstrap', members } };
    await this.persist([{ group, record: { kind: 'joined', configuration } }, bootstrap]);
    this.recovered.add(bootstrap);
  }

  /**
   * Destroys this node's replica of a group if the given configuration shows that the replica was removed. The configuration must already
   * be chosen by Paxos.
   */
  leaveIfRemoved(id: GroupId, { members, highestId }: GroupConfiguration): void {
    const group = this.groups_.get(id);
    if (this.stopped || group === undefined || group.self.replicaId > highestId) return;
    if (!members.some(({ replicaId }) => replicaId === group.self.replicaId)) this.destroy(group);
  }

  /** Calls the `preload` method of a group's state machine. If the state machine has that method, call this before `addGroup`. */
  async preload({ bootstrap, prefix, stateMachine }: GroupOptions<unknown>): Promise<void> {
    const { store } = this.options;
    await stateMachine.preload?.(slotPrefix(prefix, readGroupState(store, bootstrap.group).slot), store);
  }

  /**
   * Starts a replica of a group. Recovers its state from the log; a group that is not in the log yet starts with its initial members.
   * @throws {SynodError} `failed-precondition` if this node is not a member of the group, or if the log records different initial members;
   * `corrupt` if the store does not match the log
   */
  addGroup<R>(options: GroupOptions<R>): ReconfigurableGroup<R> {
    const { group, members } = options.bootstrap;
    const { nodeId, incarnation } = this.options.identity;
    const recovered = this.recovered.get(group);
    const { configuration, joining } = this.configurationOf(options);
    const here = this.selfIn(configuration);
    const self = here && { replicaId: here.replicaId, nodeId, incarnation };
    if (self === undefined || this.hasTombstone(group, self.replicaId)) {
      if (self !== undefined || (recovered !== undefined && configuration.version > 0))
        throw new NodeRemoved(nodeId, `group ${group}`);
      throw wrongDataFolderError(group, nodeId, incarnation);
    }
    this.recovered.remove(group);
    if (
      recovered?.initialMembers !== undefined &&
      JSON.stringify(recovered.initialMembers) !== JSON.stringify(members)
    ) {
      throw otherInitialMembersError(group);
    }
    const state = readGroupState(this.options.store, group);
    const { appliedThrough, snapshotThrough, term } = state;
    if (recovered?.initialMembers === undefined && appliedThrough > 0)
      throw lostLogError(`group ${group} was applied here through ${appliedThrough}`);
    const { leases, messaging, ports } = this.options;
    const { tailInstances, tailBytes, behindBytes = DEFAULT_LIMITS.behindBytes } = this.logLimits;
    const replica = new Replica({
      self: self.replicaId,
      members: members.map((member) => member.replicaId),
      configuration,
      joining,
      tailInstances,
      tailBytes,
      messaging,
      behindBytes,
      electionTicks: Math.round(this.times.electionTimeoutUs / this.times.tickUs),
      // A lease lasts at most one election timeout. When the other members replace a silent leader, that leader's lease has therefore
      // expired.
      leases: leases && leaseTerms(this.times.electionTimeoutUs, leases.maxClockDriftPpm),
    });
    for (const record of recovered?.records ?? []) replica.restore(record);
    const { promised, truncatedThrough } = replica;
    const rebuilt = { promised, truncatedThrough, appliedThrough, snapshotThrough, configuration };
    this.options.observer?.recovered(group, self, recovered?.records ?? [], rebuilt);
    if (truncatedThrough > appliedThrough) throw lostStoreError(group, rebuilt);
    replica.restored(appliedThrough, snapshotThrough, term);
    const wake = (): void => this.wake(hosted as HostedGroup<unknown>);
    const hosted = new HostedGroup<R>(options, self, replica, state, wake, ports);
    this.groups_.set(group, hosted as HostedGroup<unknown>);
    options.stateMachine.load(slotPrefix(options.prefix, state.slot), this.options.store);
    void this.snapshotInstalls.clearIdleSlot(hosted as HostedGroup<unknown>);
    // Write the bootstrap record before all other records of the group, so that the log never contains a vote without the group's initial
    // members.
    if (recovered?.initialMembers === undefined) void this.persist([{ group, record: { kind: 'bootstrap', members } }]);
    this.peers.watch(hosted as HostedGroup<unknown>, members.length === 1 || options.preferred);
    this.tickers?.replicas.wake();
    return hosted;
  }

  /** Waits until all records appended so far are durable. This includes the bootstrap records of groups that were just added. */
  synced(): Promise<void> {
    return this.persist([]);
  }

  setPeer(nodeId: NodeId, address: string): void {
    this.peers.setAddress(nodeId, address);
  }

  /** Stops connecting to a node. Call this method when the two nodes no longer share a group. */
  forgetPeer(nodeId: NodeId): void {
    this.peers.forget(nodeId);
  }

  start(): void {
    if (this.stopped) return;
    const { ports } = this.options;
    const { tickUs, flushUs } = this.times;
    const lazy = this.options.flushing === 'lazy' ? new LazyFlushes(ports.clock, flushUs, this.logLimits) : undefined;
    this.tickers = {
      replicas: new Ticker(ports, { busyUs: tickUs }, () => this.tick()),
      // The idle period serves the writers beside the log, such as snapshots, and truncations that had to wait.
      flushes: new Ticker(ports, { busyUs: flushUs, idleUs: IDLE_FLUSH_PERIODS * flushUs }, () => {
        if (lazy?.maySkip(this.log.appendedBytes, this.countUnflushed()) === true) return true;
        void this.flush().catch((error: unknown) => this.fail(error));
        return !this.archives.isEmpty;
      }),
    };
    this.tickers.replicas.wake();
    this.tickers.flushes.wake();
    this.peers.start();
  }

  /**
   * Reports whether a node is connected and has sent a message within the last election timeout.
   * @param incarnation required id of the node's data folder; by default, any id is accepted
   */
  isResponsive(nodeId: NodeId, incarnation?: string): boolean {
    return this.peers.isResponsive(nodeId, incarnation);
  }

  /** Reports whether a peer is responsive, and has not left a group to the others because its disk is full. */
  takesPart(id: GroupId, { nodeId = '', incarnation }: GroupMember): boolean {
    return this.isResponsive(nodeId, incarnation) && !this.room.isAbsent(id, nodeId);
  }

  /** Reports whether a peer is fit to lead a group, as far as the heartbeats tell; see `judge`. */
  mayLead(nodeId: NodeId, configuration: GroupConfiguration): boolean {
    return this.peers.fitness.mayLead(nodeId, configuration);
  }

  /** Reports whether a peer is cut off from a node that this one reaches, as far as its heartbeats tell. */
  reachesLess(nodeId: NodeId): boolean {
    return reachesLess(this.peers.fitness.table, nodeId);
  }

  /** Checks in the background whether calls reach a peer, because a request to it got no answer. */
  suspect(nodeId: NodeId): void {
    this.peers.fitness.suspect(nodeId);
  }

  /** Reports whether calls do not reach a peer, although its heartbeats may arrive. */
  cannotCall(nodeId: NodeId): boolean {
    return this.peers.fitness.table.cannotCall(nodeId);
  }

  /** Returns the peers whose heartbeats this node and another one keep missing. */
  sickPeers(): SickPeer[] {
    return this.peers.fitness.table.sickPeers();
  }

  /** Whether a write to the log has not ended for seconds. The node then applies nothing, so its state falls behind. */
  get hasHungDisk(): boolean {
    return this.peers.fitness.table.hasHungDisk;
  }

  /** Returns the peers whose heartbeats do not arrive. */
  silentPeers(): NodeId[] {
    return this.peers.silent();
  }

  /** Returns the time for which a move should yield to clients after a step of work. A group that lacks a voter does not yield. */
  movePauseUs(id: GroupId, workUs: number): number {
    const group = this.groups_.get(id);
    if (group === undefined || this.options.moves === undefined) return 0;
    const isWhole = group.configuration.members.every(
      (member) => member.replicaId === group.self.replicaId || this.takesPart(id, member),
    );
    return isWhole ? this.load.pauseUs(workUs) : 0;
  }

  /** Returns the bytes of a snapshot sent to a replica so far; undefined if this node is not sending a snapshot to the replica. */
  snapshotBytesSent(group: GroupId, to: ReplicaId): number | undefined {
    return this.snapshotServer.sentBytes(group, to);
  }

  /** Returns the bytes exchanged with a peer since startup, excluding snapshot transfers. */
  peerTraffic(nodeId: NodeId): Traffic {
    return this.peers.traffic(nodeId);
  }

  /** Measured round trip within which half of the peers answer; 0 while it is unknown. */
  get roundTripUs(): number {
    return this.peers.roundTrips.quorumUs;
  }

  get peerClocks(): PeerClocks {
    return this.peers.roundTrips.clocks;
  }

  statuses(): GroupStatus[] {
    return [...this.groups_.values()].map((group) => group.status());
  }

  /** Stops all groups and connections, then closes the log. Does not close the store, because the store belongs to the caller. */
  async stop(): Promise<void> {
    if (this.closed) return;
    const hasFailed = this.stopped;
    this.closed = this.stopped = true;
    this.stopTickers();
    for (const group of this.groups_.values()) group.stop();
    this.peers.stop();
    this.snapshotInstalls.stop();
    this.snapshotServer.stop();
    this.archives.stop();
    this.erasures.stop();
    await this.log.close().catch((error: unknown) => {
      if (!hasFailed) throw error;
    });
  }

  /** Returns the number of instances that a restart would apply again; Infinity if it would lose a snapshot. */
  private countUnflushed(): number {
    let count = 0;
    for (const { state, flushedThrough } of this.peers.active.groups.values())
      count += state.snapshotThrough > flushedThrough ? Infinity : state.appliedThrough - flushedThrough;
    return count;
  }

  /** Flushes the store, then truncates the log. */
  private async flush(): Promise<void> {
    this.load.measure();
    const { groups: active } = this.peers.active;
    const applied = [...active.values()].map((group) => ({ group, through: group.state.appliedThrough }));
    await this.options.store.flush();
    if (this.stopped) return;
    for (const { group, through } of applied) {
      group.flushed(through);
      if (!group.durability.flushed(through)) continue;
      this.reportProgress(group);
      // A leader's own flush may establish the configuration, and an idle group takes no other step.
      this.wake(group);
    }
    await Promise.all([this.archives.truncateTails(active), this.log.truncate(this.groups_)]);
  }

  private wake(group: HostedGroup<unknown>): void {
    this.dirty.add(group);
    if (this.turnScheduled) return;
    this.turnScheduled = true;
    this.options.ports.timers.after(0, () => this.turn());
  }

  private turn(): void {
    this.turnScheduled = false;
    if (this.stopped) return;
    try {
      this.runTurn();
    } catch (error) {
      this.fail(error);
    }
  }

  private runTurn(): void {
    const depth = pipelineDepth(this.roundTripUs);
    for (const group of this.dirty) if (!group.isStopped) this.peers.active.touch(group);
    const stepped = [...this.dirty].map((group) => ({ group, effects: group.step(depth, this.options.observer) }));
    this.dirty.clear();

    const records: LoggedRecord[] = [];
    const vouching: { group: HostedGroup<unknown>; envelope: Envelope }[] = [];
    for (const { group, effects } of stepped) {
      for (const effect of effects) {
        for (const envelope of effect.sendNow) this.send(group, envelope);
        for (const record of effect.persist) records.push({ group: group.bootstrap.group, record });
        for (const envelope of effect.send) vouching.push({ group, envelope });
        for (const from of effect.needsSnapshot) this.fetchSnapshot(group, from);
        for (const state of effect.reached) this.options.ports.probes.sometimes(state);
      }
    }
    // Wait for the log even if there are no new records: a reply may depend on an earlier record that is not durable yet.
    if (records.length > 0 || vouching.length > 0) {
      void this.persist(records).then(() => {
        for (const { group, envelope } of vouching) this.vouch(group, envelope);
      });
    }
    this.apply(stepped);
    for (const { group, effects } of stepped) group.settle(effects);
    for (const { group } of stepped) this.reportLeadership(group);
    for (const { group } of stepped) this.reportConfiguration(group);
    for (const { group } of stepped) this.wakeTickers(group);
  }

  /**
   * Applies the chosen commands of all groups in one store transaction. The transaction also writes each group's applied index, so that
   * index and state always agree.
   */
  private apply(stepped: readonly { group: HostedGroup<unknown>; effects: readonly Effects[] }[]): void {
    const applying: { group: HostedGroup<unknown>; entries: Delivery[] }[] = [];
    for (const { group, effects } of stepped) {
      const entries: Delivery[] = [];
      for (const { chosen } of effects) for (const entry of chosen) entries.push(entry);
      if (entries.length > 0) applying.push({ group, entries });
    }
    if (applying.length === 0) return;
    const { store, observer } = this.options;
    store.transaction((transaction) => {
      for (const { group, entries } of applying) {
        this.load.applied(entries.length);
        group.apply(transaction, entries);
        putGroupState(transaction, group.stateKey, group.state);
        // Store the configuration if one of these entries changes it. The replica already uses the new configuration.
        if (entries.some(({ value }) => changeIn(value) !== undefined)) {
          writeConfiguration(transaction, group.bootstrap.group, latestConfiguration(entries));
          const [held, { version }] = [group.configuration.version, latestConfiguration(entries)];
          invariant(held >= version, 'configuration-follows-the-log', () => `${held}, stored ${version}`);
        }
      }
    });
    for (const { group, entries } of applying) {
      for (const delivery of entries) observer?.applied(group.bootstrap.group, group.self, delivery);
      group.options.stateMachine.committed?.(store);
    }
  }

  private persist(records: readonly LoggedRecord[]): Promise<void> {
    const durable = this.log.append(records);
    if (records.length > 0) this.syncTime.observe(durable);
    // A vote also waits for the rows that its entry will read. Applying the entry would otherwise block the event loop on a cold disk.
    const hasVotes = records.some(({ record }) => record.kind === 'voted');
    const fetched = hasVotes ? this.options.store.prefetch?.(() => this.keysRead(records)) : undefined;
    return (fetched === undefined ? durable : durable.then(() => fetched)).catch((error: unknown) => {
      this.fail(error);
      // The log has failed. This promise never resolves, so the caller never sends messages that depend on these records.
      return new Promise<never>(() => undefined);
    });
  }

  private keysRead(records: readonly LoggedRecord[]): Uint8Array[] {
    return records.flatMap(({ group, record }) => {
      const machine = this.groups_.get(group)?.options.stateMachine;
      // The commands of Paxos itself begin with a zero byte.
      const commands = record.kind === 'voted' ? record.value.slice(0).filter(([tag]) => tag !== 0) : [];
      return commands.flatMap((command) => machine?.keysRead?.(command) ?? []);
    });
  }

  private fetchSnapshot(group: HostedGroup<unknown>, from: number): void {
    if (!this.room.mayCatchUp(group)) return;
    // A moving replica prefers the leader as its source, because the leader reports the progress of the move.
    const leader = this.options.moves !== undefined && group.isLearner ? group.leaderNode() : undefined;
    const nodeId = leader !== undefined && this.isResponsive(leader) ? leader : group.nodeOf(from);
    const address = nodeId === undefined ? undefined : this.peers.address(nodeId);
    if (address !== undefined) this.snapshotInstalls.begin(group, address);
  }

  private vouch(group: HostedGroup<unknown>, envelope: Envelope): void {
    if (this.stopped) return;
    this.options.observer?.vouched(group.bootstrap.group, group.self, envelope);
    this.send(group, envelope);
  }

  private send(group: HostedGroup<unknown>, { to, message }: Envelope): void {
    const from = group.self.replicaId;
    if (to === from) group.receive(from, message);
    else if (!this.room.maySend(group, to, message)) return;
    else if (message.kind === 'catch-up') this.requestPage(group, { to, message });
    else this.peers.send(group, { to, message: group.durability.withDurableProgress(message) });
  }

  /** Sends a catch-up request once the disk has room. A page that meets a full backlog is dropped, and would be sent twice. */
  private requestPage(group: HostedGroup<unknown>, request: Envelope): void {
    const congestion = this.backlog.congestion();
    if (congestion === undefined) return this.peers.send(group, request);
    this.heldRequests.set(group, request);
    void congestion.then(() => {
      for (const [asker, held] of this.heldRequests) if (!asker.isStopped) this.peers.send(asker, held);
      this.heldRequests.clear();
    });
  }

  /** Tells the leader how far a follower has got, without waiting for the leader to ask again. */
  private reportProgress(group: HostedGroup<unknown>): void {
    const { leaderBallot: ballot, chosenThrough } = group.replica;
    if (ballot === undefined || ballot.replica === group.self.replicaId || group.isStopped) return;
    this.send(group, { to: ballot.replica, message: { kind: 'chosen-reply', ballot, chosenThrough } });
  }

  private reportLeadership(group: HostedGroup<unknown>): void {
    if (group.hasNewLeader()) {
      this.peers.wake();
      group.options.leaderChanged?.();
    }
    const leads = group.leadershipChange();
    if (leads === undefined) return;
    this.peers.ledGroupsChanged();
    const { group: id } = group.bootstrap;
    const { log } = this.options.ports;
    if (leads) log.info('leads group', { event: 'elected', group: id, ballot: formatBallot(group.replica.promised) });
    else log.info('no longer leads group', { event: 'deposed', group: id });
    group.options.leadershipChanged?.(leads);
  }

  private reportConfiguration(group: HostedGroup<unknown>): void {
    const configuration = group.configurationChange();
    if (configuration === undefined) return;
    this.peers.ledGroupsChanged(); // New members do not know yet which groups this node leads.
    // Make the new configuration durable soon. If the replica restarted with the old configuration, it would wait for answers from a
    // removed member.
    void this.flush().catch((error: unknown) => this.fail(error));
    this.options.ports.log.info('members of group changed', {
      group: group.bootstrap.group,
      version: configuration.version,
      members: configuration.members.map(memberText).join(),
    });
    group.options.configurationChanged?.(configuration);
    if (group.memberOf(group.self.replicaId) === undefined) this.destroy(group);
  }

  /**
   * Stops a replica for good after its group has removed it. Writes a tombstone to the log, so that the replica never starts again. Later
   * messages to the replica are dropped.
   */
  private destroy(group: HostedGroup<unknown>): void {
    const { group: id } = group.bootstrap;
    if (!this.groups_.delete(id)) return;
    const { replicaId } = group.self;
    const { moves, ports } = this.options;
    ports.log[moves ? 'info' : 'warn']('this replica was removed from its group', { group: id, replica: replicaId });
    group.stop();
    this.dirty.delete(group);
    this.peers.active.remove(group);
    this.snapshotInstalls.cancel(group);
    this.reportLeadership(group);
    const tombstone = { kind: moves ? 'erased' : 'destroyed', replicaId } as const;
    const removed = this.persist([{ group: id, record: tombstone }]).then(() => group.options.removed?.());
    if (moves) this.erasures.begin(id, group.options.prefix, removed);
  }

  /** Finishes any replica removals that were interrupted by a crash or shutdown. */
  private async resumeMoves({ prefixOf }: MoveOptions): Promise<void> {
    await this.archives.start();
    for (const bootstrap of this.recovered.bootstraps()) {
      const { group, members } = bootstrap;
      const self = this.selfIn(this.log.register.joinedWith(group) ?? initialConfiguration(members));
      const { configuration } = this.configurationOf({ bootstrap });
      if (self === undefined || this.selfIn(configuration)?.replicaId === self.replicaId) continue;
      // The removal reached the store, but the tombstone did not reach the log.
      await this.log.append([{ group, record: { kind: 'erased', replicaId: self.replicaId } }]);
      this.recovered.remove(group);
    }
    for (const group of this.log.register.erasedGroups()) this.erasures.begin(group, prefixOf(group), this.synced());
  }

  private selfIn({ members }: GroupConfiguration): GroupMember | undefined {
    const { nodeId, incarnation } = this.options.identity;
    return members.find((member) => member.nodeId === nodeId && member.incarnation === incarnation);
  }

  /** Returns the newest known configuration of a group. */
  private configurationOf({
    bootstrap,
    joined = this.log.register.joinedWith(bootstrap.group),
  }: Pick<GroupOptions<unknown>, 'bootstrap' | 'joined'>): {
    readonly configuration: GroupConfiguration;
    readonly joining: boolean;
  } {
    const read = readConfiguration(this.options.store, bootstrap.group);
    const joining = joined !== undefined && (read?.version ?? -1) < joined.version;
    // The configuration of the initial members contains their nodes, so the replica knows where to send messages.
    return { configuration: joining ? joined : (read ?? initialConfiguration(bootstrap.members)), joining };
  }

  /** Starts the periodic work that a step has made necessary. Only a step changes what a replica waits for, or what it has applied. */
  private wakeTickers(group: HostedGroup<unknown>): void {
    if (group.replica.needsTicks) this.tickers?.replicas.wake();
    if (group.state.appliedThrough === group.flushedThrough) return;
    this.tickers?.flushes.wake();
    group.options.applied?.();
  }

  /** Sends a tick to each replica that waits for something. Returns whether there is any. */
  private tick(): boolean {
    // Replicas count all their time limits in ticks. Fewer ticks stretch those of retransmissions, elections and transfers alike.
    const distance = Math.ceil(this.roundTripUs / (this.times.tickUs * TICKS_PER_ROUND_TRIP_MAX));
    this.periods++;
    const waiting = [...this.peers.active.groups.values()].filter(({ replica }) => replica.needsTicks);
    for (const group of waiting) {
      const periodsPerTick = Math.max(distance, Math.round(this.peers.slowness(group)));
      if (this.periods % periodsPerTick === 0) group.push({ kind: 'tick' });
    }
    return waiting.length > 0;
  }

  private stopTickers(): void {
    this.tickers?.replicas.stop();
    this.tickers?.flushes.stop();
  }

  /**
   * Stops this node after a failure of the log or the store. Invariant `failed-log-ends-the-process`: the callback `failed` must end or
   * restart the service.
   */
  private fail(error: unknown): void {
    if (this.stopped) return;
    this.stopped = true;
    this.stopTickers();
    // No further turn runs, so nothing else would answer the waiting requests. A shutdown that waits for one of them would hang.
    for (const group of this.groups_.values()) group.stop();
    this.peers.stop();
    this.archives.stop();
    this.erasures.stop();
    this.snapshotInstalls.stop();
    this.options.failed(error);
  }
}

function memberText({ replicaId, nodeId = '?', learner, joint }: GroupMember): string {
  const role = learner ? ' (learner)' : joint && ` (being ${joint})`;
  return `${replicaId}:${nodeId}${role ?? ''}`;
}

/** Returns the newest configuration in `entries`, which must include a configuration change. */
function latestConfiguration(entries: readonly ChosenEntry[]): GroupConfiguration {
  const changes = entries.map(({ value }) => changeIn<GroupMember>(value)).filter((change) => change !== undefined);
  return changes.at(-1) as GroupConfiguration;
}
