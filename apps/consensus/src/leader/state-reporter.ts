import type { Group, NodeId } from '@synod/groups';
import type { BackgroundTask } from '../background-task';
import type { Applied, StateCheck } from '../state/state-machine';
import { COPY_NOTICE, type StateReport } from './state-digests';

/** Maximum number of state-hash reports in flight to the leader. */
const REPORTS_INFLIGHT_MAX = 16;

/** Sends this member's state hashes to the leader, which compares them across members to detect corruption. */
export class StateReporter implements BackgroundTask {
  private inflight = 0;

  constructor(
    private readonly nodeId: NodeId,
    private readonly group: Pick<Group<unknown>, 'status'>,
    private readonly report: (report: StateReport) => Promise<unknown>,
  ) {}

  applied({ checks }: Applied): void {
    for (const check of checks) void this.send(check);
  }

  reloaded(): void {
    void this.send({ position: COPY_NOTICE, hash: 0n });
  }

  /** Sends this member's state hash to the leader for the corruption check. Does not retry. */
  private async send(check: StateCheck): Promise<void> {
    // A member that replays its log applies many old checks at once. The leader no longer waits for their hashes, so drop the reports above
    // the limit.
    if (this.inflight >= REPORTS_INFLIGHT_MAX) return;
    this.inflight++;
    const { snapshotThrough } = this.group.status();
    await this.report({ ...check, nodeId: this.nodeId, snapshotThrough }).catch(() => undefined);
    this.inflight--;
  }
}
