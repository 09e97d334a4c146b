import { serviceDefinition } from '@synod/messages';
import { type Channels, SynodError } from '@synod/runtime';
import { type Target, withChannels } from '../session';
import type { NodeFacts } from './facts';

const HEALTH = serviceDefinition('grpc.health.v1.Health');
/** Time limit for each further health check of a node that has missed the first. */
const CHECK_MS = 5_000;

/**
 * Tells nodes that this machine cannot reach, as behind a forwarded port, from nodes that are down. It asks each silent node again through
 * a member's tunnel.
 * @param target members that have answered
 * @param direct channels without a tunnel
 */
export async function withOutOfReach<Node extends NodeFacts>(
  nodes: readonly Node[],
  target: Target,
  direct: Channels,
): Promise<Node[]> {
  const behind = nodes.filter(({ address }) => address !== undefined && !target.endpoints.includes(address));
  const silent = behind.filter(({ down }) => down !== undefined);
  if (silent.length === 0 || target.endpoints.length === 0) return [...nodes];
  const running = await withChannels({ ...target, tunnel: true }, (tunnelled) =>
    Promise.all(
      silent.map(async (node) => {
        if (!(await answers(node, tunnelled))) return [];
        // The node may have started since the first check.
        return (await answers(node, direct)) ? [] : [node];
      }),
    ),
  );
  const hidden = new Set(running.flat());
  return nodes.map((node) => (hidden.has(node) ? { ...node, down: undefined, outOfReach: node.down } : node));
}

/** Reports whether a node answers a health check. */
async function answers({ address = '', service }: NodeFacts, channels: Channels): Promise<boolean> {
  try {
    await channels.callUnary(
      address,
      HEALTH.Check,
      {},
      { deadlineMs: CHECK_MS, idempotent: true, serverRole: service },
    );
    return true;
  } catch (error) {
    if (error instanceof SynodError) return false;
    throw error;
  }
}
