import { roleServing } from './server-roles';
import type { TlsMaterial } from './tls-material';

/** TLS settings for a set of channels. */
export interface ChannelTls {
  readonly material: TlsMaterial;
  /** Selects the methods that use TLS, by path (`/package.Service/Method`). By default, all methods do. */
  readonly covers?: (path: string) => boolean;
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
