import { permissionOf } from '@synod/access';
import type { ServiceHandlers } from '@synod/rpc';
import { resolveUser } from '../cluster/resolve-user';
import type { ServedMember } from './member';

/**
 * Serves the gRPC service `Access`. In a secure cluster, the other services call it to look up the user and permissions for a credential.
 */
export function accessService(member: ServedMember): ServiceHandlers<'synod.consensus.v1.Access'> {
  return {
    Resolve: ({ credential, token = '', certifiedUser = '', certifiedAtMs }, context) =>
      member.answer(context, async () => {
        const user = await resolveUser(
          member.host,
          credential === 'token' ? { token } : { certifiedUser, certifiedAtMs: Number(certifiedAtMs) },
        );
        if (user === undefined) return {};
        const { name, root, rights, job = '' } = user;
        return { user: name, root, permissions: rights.map(permissionOf), job };
      }),
  };
}
