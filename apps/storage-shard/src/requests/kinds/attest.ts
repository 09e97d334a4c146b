import type { Attestation } from '@synod/messages';
import type { NodeRequest } from '../declaration';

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
