import type { MessageShape, MethodDefinition } from '@synod/messages';
import type { Service } from '@synod/metadata';
import type { Observer } from '../cluster/observer';
import { isKind } from '../failure';

/**
 * Calls an RPC method on every node that has the given role. Returns the responses, and the ids of the nodes that did not respond.
 * @throws {SynodError} `permission-denied` if a node denies access to the console's user
 */
export async function askEachNode<Request extends MessageShape & { input: object }, Response extends MessageShape>(
  observer: Observer,
  role: Service,
  method: MethodDefinition<Request, Response>,
): Promise<{ answers: { node: string; answer: Response['output'] }[]; missing: string[] }> {
  const nodes = await observer.nodesOf(role);
  const asked = nodes.map(async (node) => {
    if (node.health === 'silent') return [];
    try {
      return [{ node: node.nodeId, answer: await observer.connection.nodes.call(node, method, {}) }];
    } catch (error) {
      if (isKind(error, 'permission-denied')) throw error;
      return [];
    }
  });
  const answers = (await Promise.all(asked)).flat();
  return {
    answers,
    missing: nodes.map(({ nodeId }) => nodeId).filter((id) => !answers.some(({ node }) => node === id)),
  };
}
