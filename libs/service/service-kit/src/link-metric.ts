import type { LinkReport } from '@synod/metadata';
import type { Metrics } from './metrics';

/** Registers the gauges that name the other end of each broken link, and each sick peer. */
export function exposeLinks(metrics: Metrics, links: LinkReport): void {
  metrics.gauge(
    'synod_unreachable_node',
    'Nodes to which this node has no direct link.',
    ['peer_service', 'peer'],
    () =>
      links.unreachable().map(({ service, nodeId }) => ({ labels: { peer_service: service, peer: nodeId }, value: 1 })),
  );
  metrics.gauge(
    'synod_sick_node',
    'Peers whose heartbeats this node and others keep missing.',
    ['peer', 'symptom'],
    () => links.sickPeers().map(({ nodeId, symptom }) => ({ labels: { peer: nodeId, symptom }, value: 1 })),
  );
}
