import {
  type Attestation,
  checkBatchLength,
  checkTimestamp,
  type AnswerTo,
  TRANSACTION_KEYS_MAX,
} from '@synod/messages';
import { tooLarge } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { NodeRequest, RequestNode, ShardRequest } from '../declaration';
import { checkKeys } from './checks';

const NEWEST: Pick<ShardRequest<'get' | 'get-recent'>, 'callers' | 'cost' | 'countsAs' | 'validate'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: 'read',
  countsAs: 'read',
  validate({ keys }) {
    checkBatchLength(keys, 'keys');
    checkKeys(keys);
  },
};

export const get: ShardRequest<'get'> = { ...NEWEST, run: (host, request, work) => host.reads.get(request, work) };

export const getRecent: ShardRequest<'get-recent'> = {
  ...NEWEST,
  run: (host, request) => host.replicaReads.get(request),
};

export const readIndex: ShardRequest<'read-index'> = {
  callers: ['storage-shard'],
  cost: 'urgent',
  run: (host) => host.replicaReads.readIndex(),
};

export const read: ShardRequest<'read'> = {
  // A read of no keys finds the shard's leader for `synod status`, or probes its writes, and needs no right.
  callers: ['user', 'job', 'txn-coordinator', 'storage-shard'],
  cost: 'read',
  countsAs: 'read',
  validate({ keys, readTs }) {
    if (keys.length > TRANSACTION_KEYS_MAX) throw tooLarge(`keys are ${keys.length}: at most ${TRANSACTION_KEYS_MAX}`);
    checkKeys(keys);
    checkTimestamp(readTs, 'readTs');
  },
  run(host, request, work) {
    const answer = (): Promise<AnswerTo<'read'>> => host.reads.read(request, work);
    return request.probesWrite ? host.writeProbe.run().then(answer) : answer();
  },
};

/**
 * Request for the highest ballots that this node's replicas have promised. The answer need not wait for the disk: a promise in memory only
 * makes it stricter, and a promise that a crash has lost was never sent.
 */
export const attest: NodeRequest<'attest'> = {
  callers: ['user', 'job', 'txn-coordinator', 'storage-shard'],
  cost: 'urgent',
  runAtNode: ({ groups }, { shards }) => attestationsOf(groups, shards),
};

export function attestationsOf(groups: RequestNode['groups'], shards: readonly ShardId[]): AnswerTo<'attest'> {
  const attestations: Attestation[] = [];
  // Each replica answers once, however long the request is.
  for (const shard of new Set(shards)) {
    const status = groups.get(shard)?.status();
    if (status === undefined) continue;
    const { round, replica } = status.promised;
    attestations.push({ shard, attester: status.replicaId, round, replica });
  }
  return { kind: 'attestations', attestations };
}
