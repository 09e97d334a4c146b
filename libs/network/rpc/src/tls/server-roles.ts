import type { NodeRole } from '@synod/runtime';

/** Role that serves each group of methods. */
const SERVERS: readonly (readonly [RegExp, NodeRole])[] = [
  [/^\/(etcdserverpb|v3lockpb|v3electionpb|synod\.consensus)\./, 'consensus'],
  [/^\/synod\.storage\./, 'storage-shard'],
  [/^\/synod\.txn\./, 'txn-coordinator'],
  [/^\/synod\.mapreduce\.v1\.(MapReduce|Master)\//, 'mapreduce-master'],
  [/^\/synod\.mapreduce\.v1\.Shuffle\//, 'mapreduce-worker'],
];

/** Returns the role that serves a method; undefined if several roles do, as for health checks and peer streams. */
export function roleServing(path: string): NodeRole | undefined {
  return SERVERS.find(([methods]) => methods.test(path))?.[1];
}
