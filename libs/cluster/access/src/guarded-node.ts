import type { ServiceHandlers } from '@synod/rpc';
import type { Guard } from './guard';
import { guardedService } from './guarded-service';

type NodeHandlers = Required<ServiceHandlers<'synod.node.v1.Node'>>;

/** Adds access checks to the `Node` service. Only root may read the log, because log lines can contain keys or job input. */
export function guardedNode(guard: Guard, node: NodeHandlers): ServiceHandlers<'synod.node.v1.Node'> {
  return guardedService(guard, 'synod.node.v1.Node', {
    GetLog: { admits: ['administrator'], handle: node.GetLog },
    GetVitals: { admits: ['operator'], handle: node.GetVitals },
    GetSettings: { admits: ['administrator'], handle: node.GetSettings },
  });
}
