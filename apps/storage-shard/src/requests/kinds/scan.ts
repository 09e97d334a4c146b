import { checkTimestamp } from '@synod/messages';
import { PAGE, type ShardRequest } from '../declaration';
import { checkPage } from './checks';

export const scan: ShardRequest<'scan'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { scans: (range) => [range] },
  cost: PAGE,
  validate(request) {
    checkPage(request);
    checkTimestamp(request.readTs, 'readTs');
  },
  run: (host, request, work) => host.reads.scan(request, work).finally(() => host.reads.checkNotRetired()),
};

export const survey: ShardRequest<'survey'> = {
  callers: ['store-user'],
  keys: { scans: (range) => [range] },
  // A survey keeps up to 10,000 keys in memory.
  cost: { lane: 'long', bytes: 1 << 20 },
  validate: checkPage,
  run: (host, request, work) => host.reads.survey(request, work),
};
