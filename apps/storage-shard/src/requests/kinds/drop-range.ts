import { checkTimestamp, definitionKeyOf, JOB_ROWS_PREFIX, ORDERED_PREFIX, type ScanRange } from '@synod/messages';
import { checkScanBounds } from '@synod/routing';
import { prefixEnd, SynodError } from '@synod/runtime';
import type { ShardRequest } from '../declaration';

export const dropRange: ShardRequest<'drop-range'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: 'write',
  forUser(request, permit) {
    permit.checkScan(request.start, request.end, 'write');
    return request;
  },
  validate(request) {
    checkScanBounds(request);
    checkTimestamp(request.upTo, 'upTo');
    checkDroppable(request);
  },
  async run({ parts, drops }, request) {
    await parts.checkDropsSupported();
    return drops.drop(request);
  },
};

/** Keeps drops away from the definitions of collections, which have copies in other shards, and from the rows that only a job may write. */
function checkDroppable({ start, end }: ScanRange): void {
  if (start.compare(end) >= 0) throw new SynodError('invalid-argument', 'end must lie after start');
  const definition = definitionKeyOf(start);
  if (definition !== undefined && definition.length < start.length && end.compare(prefixEnd(definition) as Buffer) <= 0)
    return;
  for (const reserved of [ORDERED_PREFIX, JOB_ROWS_PREFIX].map((prefix) => Buffer.from(prefix))) {
    if (reserved.compare(end) < 0 && start.compare(prefixEnd(reserved) as Buffer) < 0)
      throw new SynodError(
        'invalid-argument',
        'a drop must not cover the definition of a collection, or the rows of jobs',
      );
  }
}
