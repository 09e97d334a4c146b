import { noSpace, type Routing } from '@synod/routing';
import { DiskReserve } from '@synod/membership';
import { addsData, type Mutation, type Write } from '@synod/messages';
import type { Registration } from '@synod/metadata';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { StorageNodeOptions } from '../node-options';

/**
 * Task that stops new writes when a disk is full (invariant `reserve-is-for-making-room`).
 * Followers cannot reject log entries, so the leaders must reject the writes. A node with a full disk therefore sets a flag in its
 * registration, where the leaders see it.
 */
export class DiskSpace implements BackgroundTask {
  isFull = false;
  private readonly reserve: DiskReserve | undefined;
  private measuring = false;

  constructor(
    private readonly options: Pick<StorageNodeOptions, 'nodeId' | 'ports' | 'space'>,
    private readonly routing: Routing,
    private readonly registration: Registration,
  ) {
    const { space, ports } = options;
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
   * @throws {SynodError} `no-space` if the request adds data and a replica of the shard is on a full disk
   */
  check(shard: ShardId, writes: readonly (Mutation | Write)[]): void {
    const fullNode = this.isFull ? this.options.nodeId : this.routing.fullNodeOf(shard);
    if (fullNode !== undefined && writes.some(addsData)) throw noSpace(shard, fullNode);
  }

  private async measure(reserve: DiskReserve): Promise<void> {
    this.measuring = true;
    await reserve.measure();
    this.measuring = false;
    const full = this.isFull ? !reserve.hasRoomAgain : reserve.isInUse;
    if (full === this.isFull) return;
    this.isFull = full;
    this.registration.update({ full });
    const { log } = this.options.ports;
    const { freeBytes } = reserve;
    if (full) log.warn('no space left: rejecting requests that add data', { freeBytes });
    else log.info('there is space again: accepting requests that add data', { freeBytes });
  }
}
