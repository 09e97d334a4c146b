import type { CallContext } from '@synod/rpc';
import type { RemoteCaller } from '../../auth/caller';

/**
 * Returns the caller of a gRPC method, classified as a Synod service or a client.
 * - With a node certificate, the caller is a service, unless it also sends a token.
 * - Without a node certificate, the caller can claim to be a service in the call's metadata. A secure cluster does not trust this claim.
 */
export function callerOf(context: CallContext): RemoteCaller {
  const { node, token } = context;
  const isService = node === undefined ? context.metadata('synod-identity') === 'service' : token === undefined;
  // Only an unknown credential needs the address, so the hot path does not format it.
  const peer = (): string => context.peer;
  return { identity: isService ? 'service' : 'client', token, node, peer, certified: () => context };
}
