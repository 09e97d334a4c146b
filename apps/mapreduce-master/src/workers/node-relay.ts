import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Channels, SynodError } from '@synod/runtime';

type NodeHandlers = Required<ServiceHandlers<'synod.node.v1.Node'>>;

const NODE = serviceDefinition('synod.node.v1.Node');
/** Maximum time to wait for a worker's response to a forwarded request. */
const DEADLINE_MS_MAX = 5_000;

/**
 * Wraps the master's `Node` gRPC service so that requests addressed to a worker are forwarded to that worker. The master forwards them with
 * its own certificate, so the user's token never reaches a machine that runs job code.
 * @param addressOf returns the address of a registered worker
 */
export function withWorkerRelay(
  own: NodeHandlers,
  channels: Channels,
  addressOf: (worker: string) => Promise<string | undefined>,
): NodeHandlers {
  const relayed =
    <Request extends MessageShape & { output: { worker: string } }, Response extends MessageShape>(
      method: MethodDefinition<Request, Response>,
      answer: (request: Request['output'], context: CallContext) => Response['input'] | Promise<Response['input']>,
    ) =>
    async (request: Request['output'], context: CallContext): Promise<Response['input']> => {
      if (request.worker === '') return answer(request, context);
      const address = await addressOf(request.worker);
      if (address === undefined) throw new SynodError('not-found', 'no running worker has this id');
      const deadlineMs = Math.min(context.remainingMs, DEADLINE_MS_MAX);
      const options = { deadlineMs, idempotent: true, serverRole: 'mapreduce-worker' } as const;
      return channels.callUnary(address, method, { ...request, worker: '' }, options);
    };
  return {
    Echo: own.Echo,
    GetLog: relayed(NODE.GetLog, own.GetLog),
    GetVitals: relayed(NODE.GetVitals, own.GetVitals),
    GetSettings: relayed(NODE.GetSettings, own.GetSettings),
  };
}
