import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Returns the `no-space` error, which rejects a write because the shard needs the vote of a replica on a full disk. */
export function noSpace(shard: ShardId, nodeId: string): SynodError {
  return new SynodError(
    'no-space',
    `the disk of ${nodeId} is full, and shard ${shard} cannot do without it, so it accepts only deletions; delete keys, enlarge the disk, or add a node (see \`synod node list\`)`,
  );
}
