import {
  type CoordinationEntry,
  nodeCodec,
  nodeKey,
  type NodeRegistration,
  nodesPrefix,
  prefixRange,
} from '@synod/metadata';
import { CallTask } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { rangeRequest } from '../../state/requests';
import { endWithRight } from '../guards/end-with-right';
import { asStatus, type ServedMember } from '../member';
import type { TunnelPorts } from './tunnel';

const POINT = Buffer.alloc(0);

/** Returns the parts of a member that its tunnel needs. They read the member's own state, so a doctor reaches nodes without a majority. */
export function tunnelPortsOf(member: ServedMember): TunnelPorts {
  const { node, host } = member;
  const read = async (key: Buffer, rangeEnd: Buffer): Promise<NodeRegistration[]> => {
    const { entries } = await host.range(rangeRequest(key, rangeEnd), true, 'service').catch(rejectAsStatus);
    return entries.toSorted((a, b) => Number(a.modRevision - b.modRevision)).flatMap(registrationIn);
  };
  const all = prefixRange(nodesPrefix());
  return {
    timers: node.ports.timers,
    isSecure: host.security !== undefined,
    ownAddress: () => node.advertisedAddress,
    nodes: () => read(all.key, all.rangeEnd),
    find: async (service, nodeId) => (await read(nodeKey(service, nodeId), POINT))[0],
    endWithCredential: (context) => endWithRight(member, context),
    workOf: (context) => new CallTask(node.ports.scheduler, context, { lane: 'long', bytes: 0 }),
  };
}

/** Returns nothing for a damaged entry, which every node logs. */
function registrationIn(entry: CoordinationEntry): NodeRegistration[] {
  try {
    const node = nodeCodec.decode(entry);
    // Permissions protect only the key. So a worker could describe itself as a storage node in the value.
    return entry.key.equals(nodeKey(node.service, node.nodeId)) ? [node] : [];
  } catch (error) {
    if (error instanceof SynodError) return [];
    throw error;
  }
}

function rejectAsStatus(error: unknown): never {
  throw asStatus(error);
}
