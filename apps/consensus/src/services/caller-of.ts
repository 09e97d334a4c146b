import type { CallContext } from '@synod/rpc';
import type { Caller } from '../auth/caller';

/** Returns the caller of a gRPC method. Its `identity` comes from unverified call metadata, so any client can pose as a Synod service. */
export function callerOf(context: CallContext): Caller & object {
  const identity = context.metadata('synod-identity') === 'service' ? 'service' : 'client';
  const token = context.metadata('token') ?? context.metadata('authorization')?.replace(/^Bearer /i, '');
  return { identity, token, certified: () => context.commonName };
}
