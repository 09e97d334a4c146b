import type { CallContext } from '@synod/rpc';
import type { RemoteCaller } from '../auth/caller';

/**
 * Returns the caller of a gRPC method, classified as a service or a client. A node that sends a user's token is treated as a client. Other
 * callers can claim to be a service in the call's metadata, but a secure cluster requires a node certificate.
 */
export function callerOf(context: CallContext): RemoteCaller {
  const { node, token } = context;
  const isService = node === undefined ? context.metadata('synod-identity') === 'service' : token === undefined;
  // Only an unknown credential needs the address, so the hot path does not format it.
  const peer = (): string => context.peer;
  return { identity: isService ? 'service' : 'client', token, node, peer, certified: () => context.commonName };
}
