import {
  type Cancel,
  type Clock,
  type Random,
  type PointStore,
  type PointSnapshot,
  SynodError,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { initialConfiguration, type ReplicaId } from '@synod/paxos';
import type { GroupConfiguration, GroupId, Member } from '../api';
import { readGroupState, slotPrefix, stateRange } from '../disk/group-states';
import type { LogArchives } from '../moves/log-archives';
import { ChunkStream } from './chunk-stream';
import { readChunk } from './snapshot-chunk';
import { snapshotProtocol } from './snapshot-codec';
import type { SnapshotDescriptor, SnapshotRequest, SnapshotResponse } from './snapshot-messages';
import { readConfiguration } from '../disk/stored-configurations';

/** Maximum number of snapshots to serve at the same time. Further requests are rejected. Each open snapshot keeps old tables on disk. */
const VIEWS_MAX = 4;
/** Idle timeout of a snapshot transfer, after which the server releases the snapshot. It leaves the receiver enough time to reconnect. */
const IDLE_US = 30_000_000;
/** Grace period before a fully sent snapshot is released. A receiver that has lost the last chunks asks again after its timeout. */
const DONE_US = 12_000_000;
/** Longest pause before a chunk. The receiver takes a much longer one for a broken connection. */
const PAUSE_US_MAX = 1_000_000;

const EXPIRED: SnapshotResponse = { kind: 'refused', reason: 'the snapshot has expired' };

/** Data of a group that the snapshot server reads. */
export interface ServedGroup {
  readonly prefix: Buffer;
  /** Initial members of the group, used until the first membership change writes a configuration to the store. */
  readonly initialMembers: readonly Member[];
  readonly configuration: GroupConfiguration;
  /** Whether the state is known to be wrong. */
  readonly awaitsRebuild: boolean;
  /** Returns the pause that a move owes after a step of work. */
  readonly pauseUs: (workUs: number) => number;
}

/** Snapshot that another member is fetching from this node. */
interface Served {
  readonly group: GroupId;
  /** Replica that is fetching the snapshot. */
  readonly replicaId: ReplicaId;
  readonly view: PointSnapshot;
  readonly prefix: Buffer;
  readonly snapshot: SnapshotDescriptor;
  sentBytes: number;
  /** Whether the last chunk was sent. */
  complete: boolean;
  expire: Cancel;
}

/**
 * Serves group snapshots to lagging members. Invariant `snapshot-is-of-its-index`: a snapshot's applied index,
 * configuration and state are all read in the same turn.
 */
export class SnapshotServer {
  private readonly served = new Map<string, Served>();

  constructor(
    private readonly clusterId: string,
    private readonly ports: {
      readonly transport: Transport;
      readonly timers: Timers;
      readonly random: Random;
      readonly clock: Clock;
    },
    private readonly store: PointStore,
    private readonly archives: Pick<LogArchives, 'keep'>,
    private readonly groupOf: (group: GroupId) => ServedGroup | undefined,
    storeFailed: (error: unknown) => void,
  ) {
    ports.transport.serve(
      snapshotProtocol(),
      (connection) => new ChunkStream(connection, ports.timers, (request) => this.answer(request), storeFailed),
    );
  }

  sentBytes(group: GroupId, replicaId: ReplicaId): number | undefined {
    return [...this.served.values()].find((served) => served.group === group && served.replicaId === replicaId)
      ?.sentBytes;
  }

  stop(): void {
    for (const id of [...this.served.keys()]) this.release(id);
  }

  private async answer(request: SnapshotRequest): Promise<SnapshotResponse> {
    const served = request.snapshotId === '' ? this.begin(request) : this.served.get(request.snapshotId);
    if (typeof served === 'string') return { kind: 'refused', reason: served };
    if (served?.group !== request.group) return EXPIRED;
    const { view, prefix, snapshot } = served;
    this.expireAfter(served, IDLE_US);
    const isReleased = (): boolean => !this.served.has(snapshot.snapshotId);
    try {
      const startUs = this.ports.clock.monotonicUs();
      const chunk = await readChunk(view, prefix, snapshot, request.after);
      await this.yieldToClients(served, this.ports.clock.monotonicUs() - startUs);
      if (isReleased()) return EXPIRED;
      for (const { key, value } of chunk.entries) served.sentBytes += key.length + value.length;
      served.complete = chunk.last;
      if (chunk.last) this.expireAfter(served, DONE_US);
      return chunk;
    } catch (error) {
      // Releasing a snapshot makes its running reads fail.
      if (isReleased()) return EXPIRED;
      // The store has reported the damage. This node may still be needed for a quorum, and another member can send the snapshot.
      if (error instanceof SynodError && error.kind === 'corrupt') {
        this.release(snapshot.snapshotId);
        return { kind: 'refused', reason: error.message };
      }
      throw error;
    }
  }

  /** Slows the snapshot for a learner. A voter gets its snapshot at full speed, because the group may need it for a quorum. */
  private async yieldToClients({ group: id, replicaId }: Served, workUs: number): Promise<void> {
    const group = this.groupOf(id);
    if (group?.configuration.members.find((member) => member.replicaId === replicaId)?.learner !== true) return;
    const pauseUs = Math.min(group.pauseUs(workUs), PAUSE_US_MAX);
    if (pauseUs > 0) await new Promise<void>((resolve) => this.ports.timers.after(pauseUs, resolve));
  }

  /**
   * Starts a new snapshot.
   * @returns the snapshot, or the reason for rejecting the request
   */
  private begin({ clusterId, group: id, replicaId }: SnapshotRequest): Served | string {
    const group = this.groupOf(id);
    if (clusterId !== this.clusterId || group === undefined) return 'this node has no replica of the group';
    if (!group.configuration.members.some((member) => member.replicaId === replicaId))
      return 'only members of the group receive snapshots';
    if (group.awaitsRebuild) return 'the state of this replica is wrong, and is being rebuilt';
    this.releaseFor(id, replicaId);
    if (this.served.size >= VIEWS_MAX) this.releaseSent();
    if (this.served.size >= VIEWS_MAX) return 'too many snapshots are being fetched';
    const { appliedThrough, term, slot } = readGroupState(this.store, id);
    const view = this.store.snapshot(stateRange(this.store, id, group.prefix), 'maintenance');
    const snapshotId = this.ports.random.bytes(8).toString('hex');
    const configuration = readConfiguration(this.store, id) ?? initialConfiguration(group.initialMembers);
    const snapshot = { snapshotId, appliedThrough, term, configuration };
    const served: Served = {
      group: id,
      replicaId,
      view,
      prefix: slotPrefix(group.prefix, slot),
      snapshot,
      sentBytes: 0,
      complete: false,
      expire: () => undefined,
    };
    this.served.set(snapshotId, served);
    return served;
  }

  /** Releases the snapshots being served to one replica of a group. */
  private releaseFor(group: GroupId, replicaId: ReplicaId): void {
    for (const [id, served] of this.served) {
      if (served.group === group && served.replicaId === replicaId) this.release(id);
    }
  }

  private releaseSent(): void {
    for (const [id, { complete }] of this.served) if (complete) this.release(id);
  }

  private expireAfter(served: Served, us: number): void {
    this.archives.keep(served.group, us);
    served.expire();
    served.expire = this.ports.timers.after(us, () => this.release(served.snapshot.snapshotId));
  }

  private release(id: string): void {
    const served = this.served.get(id);
    this.served.delete(id);
    served?.expire();
    served?.view.release();
  }
}
