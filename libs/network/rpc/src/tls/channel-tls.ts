import type { NodeRole } from '@synod/runtime';
import { roleServing } from './server-roles';
import type { TlsMaterial } from './tls-material';

/** TLS settings for a set of channels. */
export interface ChannelTls {
  readonly material: TlsMaterial;
  /** Selects the methods that use TLS, by path (`/package.Service/Method`). By default, all methods do. */
  readonly covers?: (path: string, serverRole?: NodeRole) => boolean;
}

/**
 * Returns the TLS settings for calls to a cluster. In a secure cluster, all calls use TLS. In other clusters, only the coordination service
 * supports TLS.
 */
export function channelTls(material: TlsMaterial | undefined): ChannelTls | undefined {
  if (material === undefined) return undefined;
  if (material.isCluster) return { material };
  return {
    material,
    covers: (path, serverRole = roleServing(path)) =>
      serverRole === undefined ? path.startsWith('/grpc.health.') : serverRole === 'consensus',
  };
}
