import { noSpace } from '@synod/routing';
import { DiskReserve } from '@synod/membership';
import { addsData, type Mutation, type Write } from '@synod/messages';
import type { Registration } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { TaskNode } from '../replicas/shard-replicas';
import { groupOf } from '../../state/shard-groups';

/**
 * Task that measures the disk, and stops new writes to a shard that needs the vote of a full node (invariant `reserve-is-for-making-room`).
 * The replicas act on the measurements; see `Room`. The flag in the registration is for coordinators, the planner and operators.
 */
export class DiskSpace implements BackgroundTask {
  isFull = false;
  private readonly reserve: DiskReserve | undefined;
  private measuring = false;

  constructor(
    private readonly node: TaskNode,
    private readonly registration: Registration,
  ) {
    const { space, ports } = node.options;
    this.reserve = space && new DiskReserve(space, space.reserveBytes, ports.log);
  }

  start(): void {
    this.tick();
  }

  tick(): void {
    if (this.reserve !== undefined && !this.measuring) void this.measure(this.reserve);
  }

  hasWork(): boolean {
    return this.isFull;
  }

  /**
   * Checks that there is enough disk space for the writes of a request. Always allows deletions.
   * @throws {SynodError} `no-space` if the request adds data and the shard has no quorum with room; `unavailable` if it has one, but
   * this leader is too full to write until it has handed over
   */
  check(shard: ShardId, writes: readonly (Mutation | Write)[]): void {
    const { replicas, routing, options } = this.node;
    const { room } = replicas.replication;
    const blocker = room.blockerOf(groupOf(shard)) ?? routing.blockerOf(shard);
    if ((blocker === undefined && !room.isLow) || !writes.some(addsData)) return;
    if (blocker !== undefined) throw noSpace(shard, blocker);
    throw new SynodError('unavailable', `the disk of ${options.nodeId} is full, and it is handing over shard ${shard}`);
  }

  private async measure(reserve: DiskReserve): Promise<void> {
    this.measuring = true;
    await reserve.measure();
    this.measuring = false;
    const full = this.isFull ? !reserve.hasRoomAgain : reserve.isInUse;
    const { freeBytes, reserveBytes } = reserve;
    this.node.replicas.replication.room.measured({ freeBytes, reserveBytes, isFull: full });
    if (full === this.isFull) return;
    this.isFull = full;
    this.registration.update({ full });
    const { log } = this.node.options.ports;
    if (full) log.warn('no space left: this node takes no new data', { freeBytes });
    else log.info('there is space again: this node takes new data', { freeBytes });
  }
}
