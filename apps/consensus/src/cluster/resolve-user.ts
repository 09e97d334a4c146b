import { type Credential, type Right, rightOf } from '@synod/access';
import type { CoordinationHost } from '../coordination-host';
import { encodePermission } from '../state/auth/auth-space';
import type { Authorities } from '../state/auth/authority';
import type { StoreReader } from '@synod/runtime';

/** Authenticated user with the user's rights in other services, such as the store. Omits permissions on the coordination service's keys. */
export interface ResolvedUser {
  readonly name: string;
  /** Whether the credential has all rights. If true, `rights` is ignored. */
  readonly root: boolean;
  readonly rights: readonly Right[];
  /** Id of the job, if the credential is a job's token. */
  readonly job?: string;
}

const WHOLE_STORE: Right = { kind: 'store', prefix: Buffer.alloc(0), use: 'read-write' };

/**
 * Looks up the user that a credential belongs to. A job's token gets only the store permissions of the user who submitted the job.
 *
 * Property `resolved-rights-are-current`: the result reflects every change that was acknowledged before the call.
 * @returns undefined if the credential is invalid
 */
export async function resolveUser(host: CoordinationHost, credential: Credential): Promise<ResolvedUser | undefined> {
  await host.readBarrier();
  const holder = host.gatekeeper.holderOf(credential);
  if (holder === undefined) return undefined;
  const user = host.gatekeeper.check(holder, (authorities, store) => rightsOf(authorities, store, holder.name));
  if (holder.kind === 'user') return user;
  const rights = user.root ? [WHOLE_STORE] : user.rights.filter(({ kind }) => kind === 'store');
  return { name: user.name, root: false, rights, job: holder.job };
}

/** Returns a user's rights according to this member's state. An unknown user has none. */
export function rightsOf(authorities: Authorities, store: StoreReader, name: string): ResolvedUser {
  const { administrator = false, permissions = [] } = authorities.grantsOf(store, name) ?? {};
  const rights = permissions.flatMap((permission) => rightOf(encodePermission(permission)) ?? []);
  return { name, root: administrator, rights };
}
