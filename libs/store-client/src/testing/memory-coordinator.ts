import {
  coordinatorProtocol,
  type CoordinatorRequest,
  type CoordinatorResponse,
  type StorageResponse,
} from '@synod/messages';
import { ShardMap } from '@synod/routing';
import { serveRequests } from '@synod/runtime';
import { type Decision, outcomeOf, type ShardId, type Timestamp } from '@synod/two-phase-commit';
import type { MemoryCluster } from './memory-cluster';

type Commit = Extract<CoordinatorRequest, { kind: 'commit' }>;

/** Starts a transaction coordinator for tests. The coordinator calls the shards directly, not through the test network. */
export function serveMemoryCoordinator(cluster: MemoryCluster, nodeId: string, address: string): void {
  cluster.register('txn-coordinator', nodeId, address);
  const handle = async (request: CoordinatorRequest): Promise<CoordinatorResponse> => {
    switch (request.kind) {
      case 'begin':
        return { kind: 'begun', readTs: cluster.nextTs() };
      case 'commit':
        return commit(cluster, request);
      case 'outcome': {
        const proposal: Decision = { state: 'aborted', attempt: request.attempt };
        return outcome(decide(cluster, request.txn, proposal), false, 'decided when it was asked about');
      }
    }
  };
  serveRequests<CoordinatorRequest, CoordinatorResponse>(cluster.ports(address), coordinatorProtocol(), handle, {
    inflightMax: 100,
  });
}

function commit(cluster: MemoryCluster, { attempt, reads, writes }: Commit): CoordinatorResponse {
  const { txn } = attempt;
  const map = new ShardMap(cluster.shardCount);
  const shards = [...new Set([...reads, ...writes].map(({ key }) => map.shardOf(key)))];
  const of = <T extends { readonly key: Buffer }>(shard: ShardId, items: readonly T[]): T[] =>
    items.filter(({ key }) => map.shardOf(key) === shard);
  const votes = shards.map((shard) =>
    ask(cluster, shard, {
      kind: 'prepare',
      shard,
      attempt,
      alone: false,
      ranges: [],
      reads: of(shard, reads),
      writes: of(shard, writes),
    }),
  );
  const no = votes.find((vote) => vote.kind === 'conflict');
  const commitTs = votes.reduce(
    (max: Timestamp, vote) => (vote.kind === 'prepared' && vote.prepTs > max ? vote.prepTs : max),
    0n,
  );
  const proposal: Decision =
    no === undefined
      ? { state: 'committed', attempt: attempt.attempt, commitTs }
      : { state: 'aborted', attempt: attempt.attempt };
  const decided = votes.find((vote) => vote.kind === 'record')?.record;
  const record = decided !== undefined && decided.state !== 'none' ? decided : decide(cluster, txn, proposal);
  for (const shard of shards) ask(cluster, shard, { kind: 'resolve', shard, txn, outcome: record });
  const conflict = outcomeOf(attempt.attempt, record) === 'aborted';
  return outcome(record, conflict, no?.reason ?? '');
}

function decide(cluster: MemoryCluster, txn: Commit['attempt']['txn'], proposal: Decision): Decision {
  const answer = ask(cluster, txn.anchor, { kind: 'decide', shard: txn.anchor, txn, proposal });
  if (answer.kind !== 'record' || answer.record.state === 'none')
    throw new Error(`decide was answered with ${answer.kind}`);
  return answer.record;
}

function ask(
  cluster: MemoryCluster,
  shard: ShardId,
  request: Parameters<MemoryCluster['shards'][0]['handle']>[0],
): StorageResponse {
  const target = cluster.shards[shard];
  if (target === undefined) throw new Error(`there is no shard ${shard}`);
  return target.handle(request);
}

function outcome(record: Decision, conflict: boolean, reason: string): CoordinatorResponse {
  return { kind: 'outcome', outcome: record, conflict, reason };
}
