import { fullestFirst } from '@synod/accounts';
import type { MessageCounts } from '@synod/messages';
import {
  disputedShards,
  LOGICAL_BITS,
  remainingMoves,
  type StoreState,
  underReplicated,
  withAge,
} from '@synod/metadata';
import { exposeLinks, type Metrics } from '@synod/service-kit';
import type { StorageNode } from './storage-node';

/** Number of quotas that have a series. */
const QUOTAS_SHOWN = 20;

/** Registers the metrics of a storage node and its shards. */
export function exposeNode(metrics: Metrics, node: StorageNode): void {
  const { watches, notifier } = node;
  const gauge = (name: string, help: string, value: () => number): void =>
    metrics.gauge(name, help, [], () => [{ labels: {}, value: value() }]);
  const counter = (name: string, help: string, value: () => number): void =>
    metrics.counter(name, help, [], () => [{ labels: {}, value: value() }]);
  const byResult = (name: string, help: string, counts: Record<string, number>): void =>
    metrics.counter(name, help, ['result'], () =>
      Object.entries(counts).map(([result, value]) => ({ labels: { result }, value })),
    );
  gauge('synod_disk_backlog_bytes', 'Data that waits in memory for the log or the store.', () => node.backlogBytes);
  gauge('synod_disk_full', 'Whether the free space is below the reserve.', () => Number(node.space.isFull));
  byResult('synod_digest_checks_total', 'Comparisons of the replicas of shards led here.', node.digests.counts);
  byResult('synod_recent_gets_total', 'Gets with an age limit, answered or redirected to the leader.', node.recentGets);
  gauge('synod_store_watches', 'Watches of the store that wait at this node.', () => notifier.count);
  gauge(
    'synod_store_watch_cache_bytes',
    'Memory for the recent changes of watched keys.',
    () => watches.feeds.bytes + watches.backlogs.bytes,
  );
  counter('synod_store_watch_changes_total', 'Changes that this node has sent to watches.', () => watches.sentChanges);
  counter(
    'synod_store_watch_scans_total',
    'Scans of a shard for watches that were behind the cache.',
    () => watches.backlogs.scans,
  );
  const ofStore = (name: string, help: string, list: (store: StoreState) => readonly unknown[]): void =>
    metrics.gauge(name, help, [], () => {
      const store = node.routing.storeState();
      return store === undefined ? [] : [{ labels: {}, value: list(store).length }];
    });
  ofStore('synod_shards_under_replicated', 'Shards of the cluster with too few running replicas.', underReplicated);
  ofStore('synod_shards_disputed', 'Shards of the cluster whose replicas differ without a majority.', disputedShards);
  ofStore('synod_moves_remaining', 'Running and waiting moves of replicas in the cluster.', remainingMoves);
  metrics.gauge(
    'synod_backup_age_seconds',
    'Age of the last restorable moment of a backup; infinite until a follower has one.',
    ['kind', 'place'],
    () =>
      (node.routing.store.ready ? node.routing.store.backups() : []).map((backup) => ({
        // Each saved backup has a new place, which would begin a new series.
        labels: { kind: backup.kind, place: backup.kind === 'follow' ? backup.place : '' },
        value: (withAge(backup, node.options.ports.clock.wallMs()).ageMs ?? Infinity) / 1_000,
      })),
  );
  metrics.gauge(
    'synod_quota_used_ratio',
    `Used part of the quota of a namespace, for the ${QUOTAS_SHOWN} fullest.`,
    ['quota'],
    () =>
      [...(node.quotas.view?.quotas.values() ?? [])]
        .sort(fullestFirst)
        .slice(0, QUOTAS_SHOWN)
        .map(({ namespace, usedBytes, limitBytes }) => ({
          labels: { quota: namespace },
          value: usedBytes / limitBytes,
        })),
  );
  exposeQueues(metrics, node);
  exposeLinks(metrics, node.reach.links);
  type Status = ReturnType<StorageNode['statuses']>[number];
  const perGroup = (name: string, help: string, value: (status: Status) => number): void =>
    metrics.gauge(name, help, ['group'], () =>
      node.statuses().map((status) => ({ labels: { group: status.status.group }, value: value(status) })),
    );
  perGroup('synod_group_leader', 'Whether this replica leads its group.', ({ status }) =>
    Number(status.role === 'leader'),
  );
  perGroup('synod_group_ballot_round', 'Round of the highest ballot promised.', ({ status }) => status.promised.round);
  perGroup(
    'synod_group_horizon_lag_seconds',
    'Time from the horizon of garbage collection to the last write.',
    ({ shard }) => {
      const state = node.replicas.hosts.get(shard)?.stateMachine;
      if (state === undefined || state.limits.horizon === 0n) return 0;
      return Math.max(0, Number((state.highestTs - state.limits.horizon) >> LOGICAL_BITS) / 1_000);
    },
  );
  perGroup('synod_group_chosen', 'Last instance known to be chosen.', ({ status }) => status.chosenThrough);
  perGroup('synod_group_applied', 'Last instance applied.', ({ status }) => status.appliedThrough);
  perGroup(
    'synod_group_truncated',
    'Last instance forgotten; a member that is behind it is sent a snapshot.',
    ({ status }) => status.truncatedThrough,
  );
  perGroup(
    'synod_transactions_in_doubt',
    'Prepared transactions that this leader was not told the outcome of.',
    ({ inDoubtCount }) => inDoubtCount,
  );
  perGroup(
    'synod_transactions_overdue',
    'Transactions in doubt for so long that this leader asks their anchors.',
    ({ shard }) => node.replicas.hosts.get(shard)?.recovery.overdue().length ?? 0,
  );
}

function exposeQueues(metrics: Metrics, { dispatch }: StorageNode): void {
  metrics.gauge(
    'synod_queue_messages',
    'Messages of a queue that this node dispatches, by state.',
    ['queue', 'state'],
    () =>
      dispatch.sample().flatMap(({ queue, ...counts }) =>
        (['waiting', 'delayed', 'running', 'dead'] as const).map((state) => ({
          labels: { queue, state },
          value: counts[state],
        })),
      ),
  );
  const perQueue = (name: string, help: string, value: (counts: MessageCounts) => number | boolean): void =>
    metrics.gauge(name, help, ['queue'], () =>
      dispatch.sample().map((counts) => ({ labels: { queue: counts.queue }, value: Number(value(counts)) })),
    );
  perQueue(
    'synod_queue_lag_seconds',
    'Time for which the oldest waiting message has been due.',
    ({ lagMs }) => lagMs / 1_000,
  );
  perQueue('synod_queue_paused', 'Whether a queue is paused.', ({ paused }) => paused);
  perQueue(
    'synod_queue_capped',
    "Whether a queue exceeds its dispatcher's memory, so that its counts are lower bounds.",
    ({ capped }) => capped,
  );
}
