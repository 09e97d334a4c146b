import { EtcdError } from '../../state/errors';
import type { RangeRequest } from '../../state/requests';
import { isReservedRange } from '../../state/reserved';

/** Number of open watches at which a stream starts to reject new watches on Synod's internal keys. */
const WATCHES_MAX = 16;
const KEY_BYTES_MAX = 512;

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
