import { isOnAny, sickMachines } from './avoided-nodes';
import { hostOf, type NodeRegistration, type Service, SERVICES } from './metadata';

/** Running node, with the nodes that it cannot reach if it has published them. */
export type LinkedNode = Pick<NodeRegistration, 'service' | 'nodeId' | 'address' | 'unreachable' | 'sickPeers'>;

export interface LinkEnd {
  readonly service: Service;
  readonly nodeId: string;
  /** Host that the node advertises. */
  readonly host: string;
}

/** Two running nodes of which at least one cannot reach the other. */
export interface BrokenLink {
  readonly ends: readonly [LinkEnd, LinkEnd];
  /** Consensus members that relay the requests. Empty unless each end that reports the link has a relay. */
  readonly via: readonly string[];
}

/** Broken links that probably have one cause. */
export interface LinkGroup {
  /** Machines between which all the links run; absent for a single link. */
  readonly hosts?: readonly [string, string];
  readonly links: readonly BrokenLink[];
}

/**
 * Returns each broken link once, sorted by service and id. A report about a node that does not run is no broken link. Neither is
 * one by or about a sick machine, which `sickMachines` names as the cause.
 * @param running registered nodes, and the members that run without a registration
 */
export function brokenLinks(running: readonly LinkedNode[]): BrokenLink[] {
  const sick = sickMachines(running);
  const nodes = running
    .filter((node) => !isOnAny(sick, node))
    .toSorted(
      (a, b) =>
        SERVICES.indexOf(a.service) - SERVICES.indexOf(b.service) ||
        a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true }),
    );
  const reportsOf = (from: LinkedNode, to: LinkedNode): NonNullable<LinkedNode['unreachable']> =>
    from.unreachable?.filter(({ service, nodeId }) => service === to.service && nodeId === to.nodeId) ?? [];
  return nodes.flatMap((first, index) =>
    nodes.slice(index + 1).flatMap((second): BrokenLink[] => {
      const reports = [...reportsOf(first, second), ...reportsOf(second, first)];
      if (reports.length === 0) return [];
      const relays = reports.flatMap(({ via }) => via ?? []);
      const via = relays.length === reports.length ? [...new Set(relays)] : [];
      return [{ ends: [endOf(first), endOf(second)], via }];
    }),
  );
}

/** Groups the links between the same two machines. Each link within one machine stands alone. */
export function groupLinks(links: readonly BrokenLink[]): LinkGroup[] {
  const groups = new Map<string | BrokenLink, { hosts: [string, string]; links: BrokenLink[] }>();
  for (const link of links) {
    const hosts = link.ends.map(({ host }) => host).sort() as [string, string];
    const name = hosts[0] === hosts[1] ? link : hosts.join(' ');
    const group = groups.get(name) ?? { hosts, links: [] };
    group.links.push(link);
    groups.set(name, group);
  }
  return [...groups.values()].map((group) => (group.links.length > 1 ? group : { links: group.links }));
}

function endOf({ service, nodeId, address }: LinkedNode): LinkEnd {
  return { service, nodeId, host: hostOf(address) };
}
