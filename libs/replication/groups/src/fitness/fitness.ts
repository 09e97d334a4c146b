// Keeps leaderships away from a node that Paxos takes for healthy, but that serves badly or not at all.
//
//   heartbeats, disk, service ──► FitnessTable ──► judge ──► stay, hand over, confirm or resign
//                      Prober ──►
//
// This file does the I/O, and decides nothing. The cases are text traces in `testdata/fitness`.
import { type Clock, type Log, Probation, type Probes, type Timers } from '@synod/runtime';
import type { GroupConfiguration, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import type { Echo, FitnessFlags } from '../links/peer-messages';
import type { Probe, ServiceReach } from '../service-reach';
import { type Cause, hasConcern, judge, mustResign, probesFor, standingOf } from './judge';
import { Prober } from './prober';
import { FitnessTable, HUNG_US } from './table';

/** Pause after a hand-over. A transfer ends within an election timeout. */
const RETRY_US = 1_250_000;

type Group = HostedGroup<unknown>;

interface Node {
  readonly nodeId: NodeId;
  readonly groups: ReadonlyMap<string, Group>;
  readonly electionTimeoutUs: number;
  readonly syncTime: { readonly us: number; readonly stalledUs: number };
  readonly room: { lacks(): string | undefined };
  readonly health: { readonly patienceUs: number };
  /** Returns the peers that this node hears, or should hear. */
  peers(): readonly NodeId[];
  /** Returns the id of a peer's data folder; undefined if the peer is silent. */
  heardAs(nodeId: NodeId): string | undefined;
}

export class Fitness {
  readonly table: FitnessTable;
  private readonly prober: Prober;
  /** False before the first update. Heartbeats may arrive earlier, while the service cannot yet run a probe. */
  private hasStarted = false;
  private pauseEndUs = 0;
  /** Pause after the failed transfers of each group. A transfer holds the group's writes back, which a cordoned leader must not do often. */
  private readonly failedTransfers = new WeakMap<Group, Probation>();

  constructor(
    private readonly ports: {
      readonly clock: Clock;
      readonly timers: Timers;
      readonly log: Log;
      readonly probes: Probes;
    },
    private readonly node: Node,
    private readonly service: ServiceReach | undefined,
  ) {
    this.table = new FitnessTable(node.nodeId, node.electionTimeoutUs);
    this.prober = new Prober(ports.timers, {
      passes: (probe) => service?.probe(probe) ?? Promise.resolve(true),
      isResponsive: (nodeId) => node.heardAs(nodeId) !== undefined,
      ended: (probe, hasFailed) => this.probeEnded(probe, hasFailed),
    });
  }

  mayLead(nodeId: NodeId, configuration: GroupConfiguration): boolean {
    return standingOf(this.table, nodeId, configuration) === 'fit';
  }

  /** Checks in the background whether calls reach a peer. */
  suspect(nodeId: NodeId): void {
    this.prober.start({ kind: 'peer', nodeId });
  }

  received(nodeId: NodeId, heartbeat: FitnessFlags & Echo): void {
    if (!this.hasStarted) return;
    for (const probe of probesFor(this.table, nodeId, heartbeat)) this.prober.start(probe);
    this.table.recordHeartbeat(nodeId, heartbeat, this.ports.clock.monotonicUs());
  }

  /** Fills the table, and carries out the verdicts. Called before each round of heartbeats. */
  update(): void {
    const nowUs = this.ports.clock.monotonicUs();
    this.hasStarted = true;
    this.observe(nowUs);
    if (nowUs < this.pauseEndUs || !hasConcern(this.table, nowUs)) return;
    const causes: Cause[] = [];
    for (const group of this.node.groups.values()) {
      if (!group.leads) continue;
      const verdict = judge(this.table, group, nowUs);
      if (verdict.kind === 'stay') continue;
      if (verdict.kind === 'confirm') void group.quorumBarrier();
      else {
        const { cause, successors } = verdict;
        if (cause === 'cordoned' && this.failedTransfers.get(group)?.isRunning(nowUs) === true) continue;
        void this.transfer(group, successors[causes.length % successors.length] as NodeId);
        causes.push(cause);
      }
      this.pauseEndUs = nowUs + RETRY_US;
    }
    if (causes.includes('cut-off')) this.table.recordHandOver(nowUs);
    for (const [cause, { length }] of Map.groupBy(causes, (cause) => cause)) this.report(cause, length);
  }

  stop(): void {
    this.prober.stop();
  }

  private observe(nowUs: number): void {
    const { node, service, table } = this;
    const { hasHungDisk, sick } = table;
    for (const probe of service?.doubts?.() ?? []) this.prober.start(probe);
    const links = node.peers().map((nodeId) => ({
      nodeId,
      heardAs: node.heardAs(nodeId),
      hasRoute: service?.hasRoute?.(nodeId) ?? true,
    }));
    const [lacks, isCordoned] = [node.room.lacks() ?? service?.lacks?.(), service?.isCordoned?.() === true];
    table.observe({ syncTime: node.syncTime, patienceUs: node.health.patienceUs, lacks, isCordoned, links }, nowUs);
    for (const peer of table.sick)
      if (peer !== node.nodeId && !sick.includes(peer))
        this.ports.log.warn('a peer is sick: this node and others keep missing its heartbeats', { peer });
    if (table.hasHungDisk === hasHungDisk) return;
    if (table.hasHungDisk)
      this.ports.log.warn('the disk hangs: a write to the log has not ended', { ms: HUNG_US / 1_000 });
    service?.changed?.();
  }

  private probeEnded(probe: Probe, hasFailed: boolean): void {
    const { table } = this;
    // The result of a probe of the oracle shows in what the service lacks.
    if (probe.kind === 'members') table.missesMembers = hasFailed;
    if (probe.kind !== 'peer') return;
    const isNews = hasFailed && !table.cannotCall(probe.nodeId);
    table.recordPeerProbe(probe.nodeId, hasFailed);
    if (isNews) this.service?.changed?.();
  }

  private async transfer(group: Group, to: NodeId): Promise<void> {
    await group.transferLeadership(to);
    if (!group.leads) return;
    if (mustResign(this.table, group)) return group.push({ kind: 'resign' });
    const pause = this.failedTransfers.getOrInsertComputed(group, () => new Probation(RETRY_US));
    pause.recordFault(this.ports.clock.monotonicUs());
  }

  private report(cause: Cause, groups: number): void {
    const { log, probes } = this.ports;
    switch (cause) {
      case 'cordoned':
        log.info('this node is cordoned, and hands over', { groups });
        return probes.sometimes('cordoned-leader-handed-over');
      case 'sick':
        log.warn('the peers of this node keep missing its heartbeats, so it hands over', { groups });
        return probes.sometimes('sick-leader-handed-over');
      case 'lack':
      case 'cut-off': {
        const lacks = cause === 'lack' ? this.table.lack?.name : 'calls to and from a majority';
        log.warn('this node cannot serve as a leader, and hands over', { lacks, groups });
        return probes.sometimes('unfit-leader-handed-over');
      }
    }
  }
}
