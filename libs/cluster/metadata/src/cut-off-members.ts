import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import { listening } from '@synod/rpc';
import { type Channels, SynodError } from '@synod/runtime';
import type { NodeRegistration } from './metadata';

const { MemberList } = serviceDefinition('etcdserverpb.Cluster');
const { Check } = serviceDefinition('grpc.health.v1.Health');
/** Time limit for the answer of a member. */
const ANSWER_MS = 2_000;

/** Consensus member that runs, but is not registered. It cannot renew its registration while it is cut off from the leader. */
export interface CutOffMember {
  readonly service: 'consensus';
  readonly nodeId: string;
  /** Address at which the member has answered. */
  readonly address: string;
  /** Whether `address` is only that for other members, because no endpoint leads to the member. */
  readonly isPeerAddress: boolean;
}

export interface MemberSearch {
  readonly channels: Pick<Channels, 'callUnary'>;
  readonly endpoints: readonly string[];
  readonly token: string | undefined;
  /** Returns those addresses that accept connections. A dial of gRPC to a machine that is off would keep the process alive. */
  readonly open?: (addresses: readonly string[]) => Promise<string[]>;
}

/**
 * Tells members that are cut off from members that are down. The cluster has forgotten the client address of both, so the search asks
 * each endpoint for its id, and then tries the member's peer port. It sends nothing if all members are registered.
 */
export async function cutOffMembers(
  members: readonly Pick<etcdserverpb.Member__Output, 'ID' | 'name' | 'peerURLs'>[],
  registered: readonly Pick<NodeRegistration, 'service' | 'nodeId'>[],
  { channels, endpoints, token, open = listening }: MemberSearch,
): Promise<CutOffMember[]> {
  const names = new Set(registered.filter(({ service }) => service === 'consensus').map(({ nodeId }) => nodeId));
  const missing = members.filter(({ name }) => name !== '' && !names.has(name));
  if (missing.length === 0) return [];
  const errorAt = async (address: string, call: () => Promise<unknown>): Promise<SynodError['kind'] | undefined> => {
    if ((await open([address])).length === 0) return 'unavailable';
    try {
      await call();
      return undefined;
    } catch (error) {
      if (error instanceof SynodError) return error.kind;
      throw error;
    }
  };
  const endpointsById = new Map<string | undefined, string>();
  const identify = async (endpoint: string): Promise<void> => {
    const options = { deadlineMs: ANSWER_MS, metadata: token === undefined ? {} : { token } };
    endpointsById.set((await channels.callUnary(endpoint, MemberList, {}, options)).header?.memberId, endpoint);
  };
  await Promise.all(endpoints.map((endpoint) => errorAt(endpoint, () => identify(endpoint))));
  const found = missing.map(async ({ ID, name: nodeId, peerURLs: [url = ''] }): Promise<CutOffMember[]> => {
    const endpoint = endpointsById.get(ID);
    if (endpoint !== undefined) return [{ service: 'consensus', nodeId, address: endpoint, isPeerAddress: false }];
    const address = url.replace(/^\w+:\/\//, '');
    const kind = await errorAt(address, () => channels.callUnary(address, Check, {}, { deadlineMs: ANSWER_MS }));
    // Even a refusal shows that the process runs. An open port does not, because the kernel accepts for a frozen process.
    if (kind === 'unavailable' || kind === 'outcome-unknown') return [];
    return [{ service: 'consensus', nodeId, address, isPeerAddress: true }];
  });
  return (await Promise.all(found)).flat();
}
