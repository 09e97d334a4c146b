import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import {
  clusterCodec,
  clusterKey,
  type EtcdCoordination,
  type KnownBackup,
  lacksBackup,
  type NodeRegistration,
  readBackups,
  readStoreState,
  remainingMoves,
  ringNodes,
  type StoreState,
} from '@synod/metadata';
import type { NodeAddress } from '@synod/sdk';
import type { ClusterView, Move, ShardView } from '../api';

const CLUSTER = serviceDefinition('etcdserverpb.Cluster');

/** Nodes and shards of a cluster, as its coordination service knows them. */
export interface Layout {
  /** Id of the cluster; undefined until the first storage nodes have started. */
  readonly clusterId: string | undefined;
  readonly store: StoreState;
  readonly registered: readonly NodeRegistration[];
  readonly consensus: readonly etcdserverpb.Member__Output[];
  /** Consensus members and storage nodes, which belong to the cluster even while they are down. The address may be empty. */
  readonly members: readonly NodeAddress[];
  readonly shards: ShardView[];
  readonly ring: ClusterView['ring'];
  readonly moves: Move[];
  readonly movesPaused: boolean;
  readonly backups: readonly KnownBackup[];
  readonly lacksBackup: boolean;
}

export async function readLayout(coordination: EtcdCoordination): Promise<Layout> {
  const [store, { members }, cluster, backups] = await Promise.all([
    readStoreState(coordination),
    coordination.read(CLUSTER.MemberList, {}),
    coordination.range(clusterKey()),
    readBackups(coordination),
  ]);
  const [record] = cluster.entries;
  return {
    clusterId: record && clusterCodec.decode(record).clusterId,
    store,
    registered: store.registrations,
    consensus: members,
    members: [
      ...members
        .filter(({ name }) => name !== '')
        .map(({ name, clientURLs: [url = ''] }): NodeAddress => {
          return { service: 'consensus', nodeId: name, address: url.replace(/^https?:\/\//, '') };
        }),
      ...store.nodes
        .filter(({ state }) => state !== 'removed')
        .map(({ nodeId }): NodeAddress => ({ service: 'storage-shard', nodeId, address: '' })),
    ],
    shards: store.shards.map(({ report: { leader, members: replicas, bytes } }) => ({
      leader,
      voters: replicas.filter(({ learner }) => !learner).map(({ nodeId }) => nodeId),
      learners: replicas.filter(({ learner }) => learner).map(({ nodeId }) => nodeId),
      bytes,
    })),
    ring: ringNodes(store).map(({ id, weight }) => ({ id, weight })),
    moves: movesOf(store),
    movesPaused: store.settings.paused,
    backups,
    lacksBackup: lacksBackup(store, backups),
  };
}

function movesOf(store: StoreState): Move[] {
  return remainingMoves(store).map((move) => {
    const { members = [], sentBytes = 0, bytes = 0 } = store.shards[move.shard]?.report ?? {};
    const isCopying = members.some(({ learner, nodeId }) => learner && nodeId === move.to);
    return { ...move, progress: isCopying ? Math.min(1, sentBytes / Math.max(1, bytes)) : undefined };
  });
}
