import type { NodeRole } from '@synod/runtime';
import type { TlsMaterial } from './tls-material';

/** TLS settings for a set of channels. */
export interface ChannelTls {
  readonly material: TlsMaterial;
  /** Selects the methods that use TLS, by path (`/package.Service/Method`). By default, all methods do. */
  readonly covers?: (path: string) => boolean;
}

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

/**
 * Returns the TLS settings for calls to a cluster. The certificates of a secure cluster protect all calls. Other certificates protect only
 * calls to the coordination service, because no other service has TLS outside a secure cluster.
 */
export function channelTls(material: TlsMaterial | undefined): ChannelTls | undefined {
  if (material === undefined) return undefined;
  if (material.isCluster) return { material };
  return { material, covers: (path) => roleServing(path) === 'consensus' || path.startsWith('/grpc.health.') };
}
