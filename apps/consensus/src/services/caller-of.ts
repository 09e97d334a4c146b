import type { CallContext } from '@synod/rpc';
import type { RemoteCaller } from '../auth/caller';

/**
 * Returns the caller of a gRPC method. A node that sends a token acts for the token's user, and so counts as a client. A caller without a
 * node certificate can claim to be a service; a secure cluster refuses that claim.
 */
export function callerOf(context: CallContext): RemoteCaller {
  const { node, token } = context;
  const isService = node === undefined ? context.metadata('synod-identity') === 'service' : token === undefined;
  // Only an unknown credential needs the address, so the hot path does not format it.
  const peer = (): string => context.peer;
  return { identity: isService ? 'service' : 'client', token, node, peer, certified: () => context.commonName };
}
