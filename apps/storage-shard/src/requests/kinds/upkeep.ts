import { type NodeRequest, PAGE, type ShardRequest } from '../declaration';
import { checkKeys, checkOwn } from './checks';

/** Facts of the requests that storage nodes send to each other. */
const AMONG_NODES = { callers: ['storage-shard'], keys: {}, cost: 'urgent' } as const;

export const identify: NodeRequest<'identify'> = {
  callers: ['user', 'job'],
  keys: {},
  cost: 'urgent',
  needsNoData: true,
  runAtNode: (_node, _request, _work, permit) => ({ kind: 'identity', user: permit.user?.name }),
};

export const ping: NodeRequest<'ping'> = {
  ...AMONG_NODES,
  needsNoData: true,
  runAtNode: (node) => node.admission.pong,
};

export const digest: NodeRequest<'digest'> = {
  ...AMONG_NODES,
  runAtNode: (node, request) => node.digests.exchange.answer(request),
};

export const expel: NodeRequest<'expel'> = {
  ...AMONG_NODES,
  runAtNode: (node, request) => node.withdrawal.expel(request),
};

export const hold: ShardRequest<'hold'> = {
  // A master holds the snapshots of its jobs, but cannot read them.
  callers: ['store-user', 'txn-coordinator', 'storage-shard', 'mapreduce-master'],
  keys: {},
  cost: 'urgent',
  run: (host, request) => host.gc.hold(request),
};

export const raiseFloor: ShardRequest<'raise-floor'> = {
  ...AMONG_NODES,
  async run({ gc, collector }, request) {
    const report = await gc.raise(request);
    collector.setClock(request.clockTs);
    return report;
  },
};

export const showDispute: ShardRequest<'show-dispute'> = {
  // A dispute shows the keys of all users, and its settlement overwrites them.
  callers: ['administrator'],
  keys: {},
  cost: PAGE,
  run: (host, { start }) => host.disputes.page(start).then((page) => ({ kind: 'dispute', ...page })),
};

export const settleDispute: ShardRequest<'settle-dispute'> = {
  callers: showDispute.callers,
  keys: {},
  cost: 'urgent',
  validate({ key }, host) {
    if (key === undefined) return;
    checkKeys([key]);
    checkOwn(host, key, 'keys', 0);
  },
  run: (host, request) => host.disputes.rule(request).then(() => ({ kind: 'settling' })),
};
