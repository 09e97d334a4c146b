import type { NodeRole } from '@synod/runtime';

/** Table that maps gRPC method paths to the role of the nodes that serve them. */
const SERVERS: readonly (readonly [RegExp, NodeRole])[] = [
  [/^\/(etcdserverpb|v3lockpb|v3electionpb|synod\.consensus)\./, 'consensus'],
  [/^\/synod\.trace\.v1\.Trace\//, 'consensus'],
  [/^\/synod\.(storage|collections)\./, 'storage-shard'],
  [/^\/synod\.(txn|store)\./, 'txn-coordinator'],
  [/^\/synod\.mapreduce\.v1\.(MapReduce|Master)\//, 'mapreduce-master'],
  [/^\/synod\.mapreduce\.v1\.Shuffle\//, 'mapreduce-worker'],
];

/**
 * Returns the role of the nodes that serve a gRPC method. Returns undefined for methods that several roles serve, such as health checks and
 * peer streams.
 */
export function roleServing(path: string): NodeRole | undefined {
  return SERVERS.find(([methods]) => methods.test(path))?.[1];
}
