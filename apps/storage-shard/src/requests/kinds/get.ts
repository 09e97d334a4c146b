import { checkBatchLength, checkTimestamp, TRANSACTION_KEYS_MAX, type Attestation } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { ShardRequest, NodeRequest } from '../declaration';
import { checkKeys } from './checks';

const NEWEST: Pick<ShardRequest<'get' | 'get-recent'>, 'callers' | 'keys' | 'cost' | 'countsAs' | 'validate'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { reads: ({ keys }) => keys },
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
  keys: {},
  cost: 'urgent',
  run: (host) => host.replicaReads.readIndex(),
};

export const read: ShardRequest<'read'> = {
  // A read of no keys finds the shard's leader for `synod status`, and needs no right.
  callers: ['user', 'job', 'txn-coordinator'],
  keys: { reads: ({ keys }) => keys },
  cost: 'read',
  countsAs: 'read',
  validate({ keys, readTs }) {
    if (keys.length > TRANSACTION_KEYS_MAX)
      throw new SynodError('invalid-argument', `keys are ${keys.length}: at most ${TRANSACTION_KEYS_MAX}`);
    checkKeys(keys);
    checkTimestamp(readTs, 'readTs');
  },
  run: (host, request, work) => host.reads.read(request, work).finally(() => host.reads.checkNotRetired()),
};

/**
 * Request for the highest ballots that this node's replicas have promised. The answer need not wait for the disk: a promise in memory only
 * makes it stricter, and a promise that a crash has lost was never sent.
 */
export const attest: NodeRequest<'attest'> = {
  callers: ['user', 'job', 'txn-coordinator', 'storage-shard'],
  keys: {},
  cost: 'urgent',
  runAtNode({ groups }, { shards }) {
    const attestations: Attestation[] = [];
    // Each replica answers once, however long the request is.
    for (const shard of new Set(shards)) {
      const status = groups.get(shard)?.status();
      if (status === undefined) continue;
      const { round, replica } = status.promised;
      attestations.push({ shard, attester: status.replicaId, round, replica });
    }
    return { kind: 'attestations', attestations };
  },
};
