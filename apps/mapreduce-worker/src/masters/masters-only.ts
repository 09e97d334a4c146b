import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type RefusalLog, SynodError } from '@synod/runtime';

type NodeHandlers = Required<ServiceHandlers<'synod.node.v1.Node'>>;

/**
 * Wraps a worker's `Node` gRPC service so that only masters may call it. Used in secure clusters. A worker cannot check a user's
 * credentials, so users send their requests through a master.
 */
export function mastersOnly(node: NodeHandlers, refusals: Pick<RefusalLog, 'note'>): NodeHandlers {
  const checked =
    <Request, Response>(answer: (request: Request, context: CallContext) => Response) =>
    (request: Request, context: CallContext): Response => {
      if (context.node?.role === 'mapreduce-master') return answer(request, context);
      refusals.note('permission-denied', { method: context.method, peer: context.peer });
      throw new SynodError('permission-denied', 'a worker answers only masters; ask a master, and name this worker');
    };
  return {
    Echo: checked(node.Echo),
    GetLog: checked(node.GetLog),
    GetVitals: checked(node.GetVitals),
    GetSettings: checked(node.GetSettings),
  };
}
