import { checkTimestamp } from '@synod/messages';
import { SynodError, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { TimestampClient } from './timestamp-client';

/**
 * Returns the timestamp for a snapshot: the requested timestamp (`asked`) if there is one, otherwise a new timestamp.
 * @throws {SynodError} `invalid-argument` if `asked` is in the future, because later writes could still change that snapshot
 */
export async function readTimestamp(
  oracle: Pick<TimestampClient, 'nextFor'>,
  asked: Timestamp | undefined,
  field: string,
  call = UNLIMITED,
): Promise<Timestamp> {
  const now = await oracle.nextFor(call);
  if (asked === undefined) return now;
  checkTimestamp(asked, field);
  if (asked > now) throw new SynodError('invalid-argument', `${field} is ${asked}: the oracle has only reached ${now}`);
  return asked;
}
