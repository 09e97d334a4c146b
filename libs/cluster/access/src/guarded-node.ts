import type { ServiceHandlers } from '@synod/rpc';
import type { Guard } from './guard';
import { guardedService } from './guarded-service';

type NodeHandlers = Required<ServiceHandlers<'synod.node.v1.Node'>>;

/** Puts a guard in front of the service `Node`. Only root may read the log, because a line can quote a key or the input of a job. */
export function guardedNode(guard: Guard, node: NodeHandlers): ServiceHandlers<'synod.node.v1.Node'> {
  return guardedService(guard, 'synod.node.v1.Node', {
    GetLog: { admits: ['administrator'], handle: node.GetLog },
    GetVitals: { admits: ['operator'], handle: node.GetVitals },
    GetSettings: { admits: ['administrator'], handle: node.GetSettings },
  });
}
