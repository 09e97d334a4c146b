import type { ReplicaId } from '../ballot';
import type { Configuration } from '../configuration';

/** Reports whether some replicas form a quorum. The checkers use this function, so that they share no counting with the code under test. */
export function isQuorumOf({ members }: Configuration, replicas: ReadonlySet<ReplicaId>): boolean {
  const voters = members.filter(({ learner }) => !learner);
  const before = voters.filter(({ joint }) => joint !== 'promoted');
  const after = voters.filter(({ joint }) => joint !== 'demoted' && joint !== 'removed');
  return [before, after].every((set) => set.filter(({ replicaId }) => replicas.has(replicaId)).length > set.length / 2);
}
