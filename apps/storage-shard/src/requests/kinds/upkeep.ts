import { isDefinitionKey } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { decodeCommand } from '../../state/commands';
import { encodeSpanRow, NOTHING_RECEIVED } from '../../state/splits/span-row';
import { type NodeRequest, PAGE, type ShardRequest } from '../declaration';
import { checkKeys, checkOwn } from './checks';

/** Facts of the requests that storage nodes send to each other. */
const AMONG_NODES = { callers: ['storage-shard'], cost: 'urgent' } as const;

export const identify: NodeRequest<'identify'> = {
  callers: ['user', 'job'],
  cost: 'urgent',
  needsNoData: true,
  runAtNode: (_node, _request, _work, permit) => ({
    kind: 'identity',
    user: permit.user?.name,
    collectionPrefixes: permit.user?.rights.collectionPrefixes() ?? [],
    readablePrefixes: permit.user?.rights.readablePrefixes() ?? [],
  }),
};

export const foundSpan: NodeRequest<'found-span'> = {
  callers: ['store-user', 'txn-coordinator'],
  cost: PAGE,
  async runAtNode(node, { key }) {
    if (!isDefinitionKey(key)) throw new SynodError('invalid-argument', 'key is not the prefix of a collection');
    await node.foundSpan();
    return { kind: 'span-founded' };
  },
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
  cost: 'urgent',
  run: (host, request) => host.gc.hold(request),
};

export const raiseFloor: ShardRequest<'raise-floor'> = {
  ...AMONG_NODES,
  async run({ gc, collector, parts, stateMachine }, request) {
    // A new shard must first reject old transactions and report its locks. Only then may it adopt a horizon.
    const isBehind = parts.isFoundedLate && stateMachine.limits.safePoint < request.horizon;
    const report = await gc.raise(isBehind ? { ...request, horizon: 0n } : request);
    collector.setClock(request.clockTs);
    return report;
  },
};

export const inherit: ShardRequest<'inherit'> = {
  ...AMONG_NODES,
  async run({ parts, leadership, pipeline, stateMachine }, { command: bytes }) {
    const command = bytes.length === 0 ? undefined : decodeCommand(bytes);
    if (!parts.isChild || (command !== undefined && (command.kind !== 'split' || command.step.kind !== 'inherit')))
      throw new SynodError('invalid-argument', 'command must hand rows to the child of a split');
    await (command === undefined ? leadership.barrier() : pipeline.append(command, bytes.length));
    return { kind: 'inherited', spanRow: encodeSpanRow(stateMachine.ownership.row ?? NOTHING_RECEIVED) };
  },
};

export const showDispute: ShardRequest<'show-dispute'> = {
  // A dispute shows the keys of all users, and its settlement overwrites them.
  callers: ['administrator'],
  cost: PAGE,
  run: (host, { start }) => host.disputes.page(start).then((page) => ({ kind: 'dispute', ...page })),
};

export const settleDispute: ShardRequest<'settle-dispute'> = {
  callers: showDispute.callers,
  cost: 'urgent',
  validate({ key }, host) {
    if (key === undefined) return;
    checkKeys([key]);
    checkOwn(host, key, 'keys', 0);
  },
  run: (host, request) => host.disputes.rule(request).then(() => ({ kind: 'settling' })),
};
