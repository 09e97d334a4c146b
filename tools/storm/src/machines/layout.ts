import { DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, planCluster, type ProcessPlan } from '@synod/launcher';

export const MACHINES = ['m1', 'm2', 'm3'] as const;
export type MachineName = (typeof MACHINES)[number];

/** Place on the network: a machine, or the namespace of the storm itself, where the clients run. */
export type Host = MachineName | 'clients';

export const IP: Readonly<Record<Host, string>> = {
  m1: '10.77.0.1',
  m2: '10.77.0.2',
  m3: '10.77.0.3',
  clients: '10.77.0.254',
};

/** Node of the cluster, and the machine on which it runs. */
export interface PlacedNode extends ProcessPlan {
  readonly machine: MachineName;
}

/** Shape of `synod up`, with a fourth storage node to which replicas can move. */
const SHAPE = { ...DEFAULT_SHAPE, 'storage-shard': 4 };

/** Nodes of the cluster. The nodes of each service are on different machines, except that two storage nodes share one. */
export const NODES: readonly PlacedNode[] = planCluster(SHAPE, fixedPorts(DEFAULT_PORT_BASE)).processes.map(
  (node, index) => ({ ...node, machine: MACHINES[index % MACHINES.length] ?? 'm1' }),
);

export const STORAGE_NODES = NODES.filter(({ service }) => service === 'storage-shard');
export const MEMBERS = NODES.filter(({ service }) => service === 'consensus');

/** Client addresses of the consensus members. */
export const ENDPOINTS = MEMBERS.map(({ machine, ports }) => `${IP[machine]}:${ports.client}`);
