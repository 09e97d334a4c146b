import { exposeLinks, type Metrics } from '@synod/service-kit';
import type { SelfRepair } from '@synod/membership';
import type { ConsensusNode } from '../node';

/** Adds metrics about a consensus node's Paxos group, background tasks, watches and store. */
export function exposeNode(metrics: Metrics, node: ConsensusNode, repair: SelfRepair): void {
  const { host } = node;
  const gauge = (name: string, help: string, read: () => number): void =>
    metrics.gauge(name, help, ['group'], () => [{ labels: { group: 'consensus' }, value: read() }]);
  gauge('synod_group_leader', 'Whether this replica leads its group.', () => (host.isLeader ? 1 : 0));
  gauge('synod_group_has_leader', 'Whether this replica knows a leader.', () => (host.hasLeader ? 1 : 0));
  gauge('synod_group_ballot_round', 'Round of the highest ballot promised.', () => host.group.status().promised.round);
  gauge('synod_group_chosen', 'Last instance known to be chosen.', () => host.group.status().chosenThrough);
  gauge('synod_group_applied', 'Last instance applied.', () => host.group.status().appliedThrough);
  gauge(
    'synod_group_truncated',
    'Last instance removed from the log; a member that needs it gets a snapshot.',
    () => host.group.status().truncatedThrough,
  );
  gauge('synod_coordination_revision', 'Revision of the coordination store.', () => Number(host.revision));
  gauge('synod_coordination_watches', 'Number of open watches at this member.', () => host.watches.size);
  gauge('synod_oracle_holder', 'Whether this member issues timestamps.', () => (node.timestamps.isHolder ? 1 : 0));
  gauge(
    'synod_oracle_ahead_seconds',
    "Time by which the timestamps are ahead of the members' clocks; 0 up to 5 s, and unless this member issues them.",
    () => node.timestamps.aheadMs / 1_000,
  );
  gauge('synod_store_bytes', 'Size of the store file in bytes.', () => host.quota?.stored.fileBytes ?? 0);
  gauge(
    'synod_store_in_use_bytes',
    'Bytes of the store file that hold data.',
    () => host.quota?.stored.inUseBytes ?? 0,
  );
  gauge(
    'synod_store_quota_bytes',
    'Maximum bytes of data in the store; above it puts are rejected.',
    () => host.quota?.quotaBytes ?? 0,
  );
  gauge(
    'synod_coordination_alarms',
    'Number of alarms that are raised in the cluster.',
    () => host.alarms.raised.length,
  );
  metrics.gauge('synod_disk_full', 'Whether the free space is below the reserve.', [], () => [
    { labels: {}, value: Number(host.room.isFull) },
  ]);
  exposeLinks(metrics, node.linkReport);
  metrics.gauge('synod_harm_found', 'Whether this process has found corruption in its data folder.', [], () => [
    { labels: {}, value: repair.corruption === undefined ? 0 : 1 },
  ]);
}
