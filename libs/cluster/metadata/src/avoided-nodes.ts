import { hostOf, type NodeRegistration, type Service, type Symptom } from './metadata';

type Registered = Pick<NodeRegistration, 'service' | 'nodeId' | 'address' | 'sickPeers'>;

/** Nodes that are sick for one cause. */
export interface SickMachine {
  /** Host that the nodes advertise. Absent for a single node that shares its host with sound ones, or that has lost its registration. */
  readonly host?: string;
  readonly nodes: readonly { readonly service: Service; readonly nodeId: string }[];
  readonly symptom: Symptom;
}

/**
 * Returns the nodes that their peers report as sick, by machine. Only members and storage nodes have peers. If all of those on one host
 * are sick, the host's other nodes count as sick too.
 */
export function sickMachines(registered: readonly Registered[]): SickMachine[] {
  const reported = new Map<string, SickMachine>();
  for (const { service, sickPeers = [] } of registered.filter(hasPeers))
    for (const { nodeId, symptom } of sickPeers)
      reported.getOrInsert(keyOf({ service, nodeId }), { nodes: [{ service, nodeId }], symptom });
  if (reported.size === 0) return [];
  const machines: SickMachine[] = [];
  for (const [host, nodes] of Map.groupBy(registered, ({ address }) => hostOf(address))) {
    const reports = nodes.filter(hasPeers).map((node) => reported.get(keyOf(node)));
    const [first] = reports;
    if (first === undefined || reports.includes(undefined)) continue;
    machines.push({ host, nodes: nodes.map(({ service, nodeId }) => ({ service, nodeId })), symptom: first.symptom });
    for (const node of nodes) reported.delete(keyOf(node));
  }
  return [...machines, ...reported.values()];
}

export function isOnAny(machines: readonly SickMachine[], node: Pick<Registered, 'service' | 'nodeId'>): boolean {
  return machines.some(({ nodes }) => nodes.some((each) => keyOf(each) === keyOf(node)));
}

/** Reports whether `StoreSettings.cordoned` names a node or its host. */
export function isCordoned(
  cordoned: readonly string[] | undefined,
  { nodeId, address }: Pick<Registered, 'nodeId' | 'address'>,
): boolean {
  return cordoned?.some((name) => name === nodeId || name.toLowerCase() === hostOf(address)) === true;
}

/** Returns the nodes that are sick or cordoned. They lead, and get the calls that any node could answer, only if no other node can. */
export function avoidedNodes<Node extends Registered>(
  registered: readonly Node[],
  cordoned: readonly string[] | undefined,
): Node[] {
  const sick = sickMachines(registered);
  return registered.filter((node) => isOnAny(sick, node) || isCordoned(cordoned, node));
}

function hasPeers({ service }: Registered): boolean {
  return service === 'consensus' || service === 'storage-shard';
}

function keyOf({ service, nodeId }: Pick<Registered, 'service' | 'nodeId'>): string {
  return `${service}/${nodeId}`;
}
