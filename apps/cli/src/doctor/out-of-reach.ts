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
  // Members of earlier releases have no tunnel. Many nodes are unlikely to fail within the few seconds that a registration outlasts them.
  const areAllSilent = silent.length > 1 && silent.length === behind.length;
  const running = await withChannels({ ...target, tunnel: true }, (tunnelled) =>
    Promise.all(
      silent.map(async (node) => {
        const failure = await failureOf(node, tunnelled);
        if (failure !== undefined) return failure.kind === 'unimplemented' && areAllSilent ? [node] : [];
        // The node may have started since the first check.
        return (await failureOf(node, direct)) === undefined ? [] : [node];
      }),
    ),
  );
  const hidden = new Set(running.flat());
  return nodes.map((node) => (hidden.has(node) ? { ...node, down: undefined, outOfReach: node.down } : node));
}

/** Returns the error of a health check; undefined if the node answers. */
async function failureOf({ address = '', service }: NodeFacts, channels: Channels): Promise<SynodError | undefined> {
  try {
    await channels.callUnary(
      address,
      HEALTH.Check,
      {},
      { deadlineMs: CHECK_MS, idempotent: true, serverRole: service },
    );
    return undefined;
  } catch (error) {
    if (error instanceof SynodError) return error;
    throw error;
  }
}
