import { serviceDefinition } from '@synod/messages';
import { listening } from '@synod/rpc';
import { type NodeAddress, NodeClient } from '@synod/sdk';
import { leastOffsetMs } from './clocks';
import { type Target, withChannels } from '../session';

const { GetVitals } = serviceDefinition('synod.node.v1.Node');
/** Time after all samples, so that a node sends none. */
const NO_SAMPLES = Number.MAX_SAFE_INTEGER;

/** Program that a node runs, and its clock. All fields are absent if the node did not answer. */
export interface Release {
  readonly release?: string;
  /** Commit of the node's package. Absent for a program that runs from a clone. */
  readonly commit?: string;
  /** Least offset of the node's clock from this machine's. */
  readonly clockAheadMs?: number | undefined;
}

/** Asks all nodes at once which program they run, and returns the nodes with their answers. */
export async function withReleases<Node extends NodeAddress>(
  nodes: readonly Node[],
  target: Target,
  token: string | undefined,
): Promise<(Node & Release)[]> {
  // grpc-js cannot cancel a dial. One to a machine that is switched off would keep this process alive for over a minute.
  const addresses = nodes.map(({ address }) => address);
  const open =
    target.tunnel === true ? addresses : (await Promise.all(addresses.map((each) => listening([each])))).flat();
  const reachable = nodes.filter(({ address }) => open.includes(address));
  return withChannels(target, (channels) => {
    const secure = target.certsDir !== undefined;
    const client = new NodeClient({ channels, secure, token: () => token, nodes: () => reachable });
    const ask = (node: Node): Promise<Node & Release> => {
      const sentMs = Date.now();
      return client.call(node, GetVitals, { afterMs: NO_SAMPLES }).then(
        ({ release, commit, nowMs }) => ({
          ...node,
          release,
          ...(commit !== '' && { commit }),
          clockAheadMs: leastOffsetMs(Number(nowMs), sentMs, Date.now()),
        }),
        () => node,
      );
    };
    return Promise.all(nodes.map(async (node) => (reachable.includes(node) ? ask(node) : node)));
  });
}
