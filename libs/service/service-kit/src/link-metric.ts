import type { LinkReport } from '@synod/metadata';
import type { Metrics } from './metrics';

/** Registers the gauge that names the other end of each broken link. */
export function exposeLinks(metrics: Metrics, links: LinkReport): void {
  metrics.gauge(
    'synod_unreachable_node',
    'Nodes to which this node has no direct link.',
    ['peer_service', 'peer'],
    () =>
      links.unreachable().map(({ service, nodeId }) => ({ labels: { peer_service: service, peer: nodeId }, value: 1 })),
  );
}
