import { type CallContext, StatusError } from '@synod/rpc';
import { ABANDONED, type Cancel } from '@synod/runtime';
import type { AccessCheck } from '../../auth/gatekeeper';
import type { User } from '../../state/auth/auth-space';
import { EtcdError, type EtcdErrorName } from '../../state/errors';
import { asStatus, type ServedMember } from '../member';
import { callerOf } from './caller-of';

/** Interval at which a job's stream checks that the job is still running. */
const JOB_CHECK_US = 5_000_000;

/**
 * Aborts an open call when its user is removed, the password behind its token changes, its job ends, or it no longer passes `needed`. As in
 * etcd, an expired token does not end the call. Invariant `calls-end-with-their-right`.
 * @returns a function that stops the checks
 * @throws {StatusError} if the caller is unknown, or does not pass `needed` now
 */
export async function endWithRight(
  { host, node }: ServedMember,
  context: CallContext,
  needed: AccessCheck = () => undefined,
): Promise<Cancel> {
  const { gatekeeper, machine } = host;
  const { token } = context;
  const authority = await gatekeeper.authorityOf(callerOf(context)).catch(throwAsStatus);
  if (!('name' in authority)) return () => undefined;
  const end = (refusal: EtcdErrorName): void => context.abort(asStatus(new EtcdError(refusal)) as Error);
  if (authority.kind === 'job' && token !== undefined) {
    const check = (): void => {
      if (!gatekeeper.meta.enabled || gatekeeper.holderOf({ token }) === undefined) end('invalid-auth-token');
      else cancel = node.ports.timers.after(JOB_CHECK_US, check);
    };
    let cancel = node.ports.timers.after(JOB_CHECK_US, check);
    return () => cancel();
  }
  const readUser = (): User | undefined =>
    gatekeeper.check(authority, (_, store) => machine.authSpace.user(store, authority.name));
  // A member that catches up by a snapshot never sees the command that changed the password, so the hashes are compared.
  const passwordHash = readUser()?.passwordHash;
  const refuse = (): EtcdErrorName | undefined => {
    const user = readUser();
    if (user === undefined) return token === undefined ? 'unknown-certified-user' : 'invalid-auth-token';
    if (token !== undefined && user.passwordHash !== passwordHash) return 'invalid-auth-token';
    return gatekeeper.check(gatekeeper.renewed(authority), needed);
  };
  await gatekeeper.confirm(authority, needed).catch(throwAsStatus);
  return gatekeeper.whenChanged(() => {
    const refusal = gatekeeper.enabled ? refuse() : undefined;
    if (refusal !== undefined) end(refusal);
  });
}

/** Runs the work of a call under `endWithRight`. The work must end when the call's signal aborts. */
export async function whileAllowed<T>(
  member: ServedMember,
  context: CallContext,
  needed: AccessCheck | undefined,
  work: () => Promise<T>,
): Promise<T> {
  if (!member.host.gatekeeper.enabled) return work();
  const stop = await endWithRight(member, context, needed);
  try {
    return await work();
  } catch (error) {
    throw error === ABANDONED && context.signal.reason instanceof StatusError ? context.signal.reason : error;
  } finally {
    stop();
  }
}

/** Yields the responses of a stream under `endWithRight`. */
export async function* streamWhileAllowed<T>(
  member: ServedMember,
  context: CallContext,
  needed: AccessCheck,
  responses: AsyncIterable<T>,
): AsyncGenerator<T> {
  const stop = await endWithRight(member, context, needed);
  try {
    yield* responses;
  } finally {
    stop();
  }
}

function throwAsStatus(error: unknown): never {
  throw asStatus(error);
}
