import type { CallContext } from '@synod/rpc';
import type { Cancel } from '@synod/runtime';
import { EtcdError } from '../../state/errors';
import type { RangeRequest } from '../../state/requests';
import { isReservedRange } from '../../state/reserved';
import { callerOf } from './caller-of';
import { asStatus, type ServedMember } from '../member';

/** Number of open watches at which a stream starts to reject new watches on Synod's internal keys. */
const WATCHES_MAX = 16;
const KEY_BYTES_MAX = 512;
/** Interval at which a job's watch stream checks that the job is still running. */
const JOB_CHECK_US = 5_000_000;

/**
 * Returns an error if a watch on Synod's internal keys exceeds a size or count limit. The limits prevent abuse, because these watches need
 * no permission.
 */
export function refuseExcess(
  range: Pick<RangeRequest, 'key' | 'rangeEnd'>,
  openWatches: number,
): EtcdError | undefined {
  if (!isReservedRange(range)) return undefined;
  if (Math.max(range.key.length, range.rangeEnd.length) > KEY_BYTES_MAX) return new EtcdError('request-too-large');
  return openWatches < WATCHES_MAX ? undefined : new EtcdError('too-many-requests');
}

/**
 * Ends a stream when its user is removed, its token is revoked or its job ends. As in etcd, an expired token does not end the stream.
 * @returns a function that stops the checks
 */
export async function endWithCredential({ host, node }: ServedMember, context: CallContext): Promise<Cancel> {
  const { gatekeeper } = host;
  const { token } = context;
  const authority = await gatekeeper.authorityOf(callerOf(context));
  if (!('name' in authority)) return () => undefined;
  const end = (): void =>
    context.abort(
      asStatus(new EtcdError(token === undefined ? 'unknown-certified-user' : 'invalid-auth-token')) as Error,
    );
  if (authority.kind === 'job' && token !== undefined) {
    const check = (): void => {
      if (!gatekeeper.meta.enabled || gatekeeper.holderOf({ token }) === undefined) end();
      else cancel = node.ports.timers.after(JOB_CHECK_US, check);
    };
    let cancel = node.ports.timers.after(JOB_CHECK_US, check);
    return () => cancel();
  }
  return gatekeeper.whenChanged((events) => {
    const revoked = events.some((event) => event.kind === 'revoked' && event.user === authority.name);
    const grants = gatekeeper.check(authority, (authorities, store) => authorities.grantsOf(store, authority.name));
    if (grants === undefined || (revoked && token !== undefined)) end();
  });
}
