import path from 'node:path';
import { type InitialShards, type Service, SERVICES } from '@synod/metadata';
import { formatAddress, isLoopback, isWildcard, localAddress, loopbackHost } from '@synod/rpc';

/** Number of processes of each service in a cluster. */
export type ClusterShape = Readonly<Record<Service, number>>;

export const DEFAULT_SHAPE: ClusterShape = {
  consensus: 3,
  'storage-shard': 3,
  'txn-coordinator': 2,
  'mapreduce-master': 2,
  'mapreduce-worker': 3,
};

/** Smallest cluster: one node of each service, and one replica of all data. */
export const SINGLE_SHAPE: ClusterShape = {
  consensus: 1,
  'storage-shard': 1,
  'txn-coordinator': 1,
  'mapreduce-master': 1,
  'mapreduce-worker': 1,
};

/** Shards of a cluster that shows the algorithms. With one shard, it would need neither two-phase commit nor the ring. */
export const SHOWN_SHARDS = 16;

/** Ports of one process. Only nodes that host Paxos groups have a peer port. */
export interface Ports {
  readonly client: number;
  readonly peer?: number;
  readonly http: number;
}

/** Launch settings for one cluster process. Saved to `cluster.json` and never changed. */
export interface ProcessPlan {
  readonly service: Service;
  /** Node id: the service name and a 1-based index, such as `storage-shard-2`. */
  readonly id: string;
  readonly ports: Ports;
}

/** Place of one machine in a cluster of several machines. */
export interface HostPlace {
  /** Name or IP address at which others reach this machine. */
  readonly name: string;
  /** IP address on which the processes listen. */
  readonly bind: string;
  /** Consensus members of all machines. */
  readonly members: readonly { readonly id: string; readonly host: string; readonly ports: Ports }[];
  /** Number of storage nodes that a new cluster waits for. */
  readonly storageNodes: number;
  /** Returns further flags for a service. */
  readonly moreFlags: (service: Service) => readonly string[];
}

/** Plan of the processes on one machine: a whole cluster, or the machine's part of a cluster. */
export interface ClusterPlan {
  readonly processes: readonly ProcessPlan[];
  /** Shards with which the cluster begins. If absent, the consensus members use their own setting. */
  readonly shards?: InitialShards | undefined;
  /** Place of the machine. Absent if the whole cluster runs on this machine's loopback interface. */
  readonly host?: HostPlace;
  /**
   * IP address on which the consensus members of a cluster on loopback serve clients too. The other nodes are reached through the members'
   * tunnel. This field is not saved with the plan.
   */
  readonly bind?: string | undefined;
  /**
   * Folders that jobs may access when secure mode is off. This field is not saved with the plan. If it is absent, the MapReduce masters use
   * their own default.
   */
  readonly jobFolders?: readonly string[] | undefined;
  /**
   * Place for the rows between the stages of pipelines. This field is not saved with the plan. A cluster on loopback has the default
   * `scratch`, beside the data folders.
   */
  readonly scratch?: string | undefined;
  /** Settings of secure mode, from `securePlan`. Absent for a cluster without TLS and users. */
  readonly security?: {
    readonly certsDir: string;
    /** Folders below which jobs may read and write files. */
    readonly jobFolders: readonly string[];
  };
}

/** Default client port of the first consensus node. It is the port of etcd, so that etcdctl needs no flags. */
export const DEFAULT_PORT_BASE = 2379;

/** Offset from a node's client port to its HTTP port for metrics and health checks. */
const HTTP_OFFSET = 1000;

/** Default port of the console: the first consensus node's HTTP port plus one. No node uses this port in any cluster shape. */
export const DEFAULT_CONSOLE_PORT = DEFAULT_PORT_BASE + HTTP_OFFSET + 1;

/** Returns the usual port of a cluster's console. It moves with `--port-base`, like all other ports. */
export function consolePortOf({ processes }: ClusterPlan): number {
  const base = processes.find(({ service }) => service === 'consensus')?.ports.client ?? DEFAULT_PORT_BASE;
  const port = base - DEFAULT_PORT_BASE + DEFAULT_CONSOLE_PORT;
  // The ports of a plan from `listedPorts` follow no pattern.
  return port > 65_535 || processes.some(({ ports }) => Object.values(ports).includes(port)) ? 0 : port;
}

/** Function that assigns ports to a process. `index` is the process's 0-based index within its service. */
export type PortAllocator = (service: Service, index: number) => Ports;

/** Returns a port allocator that uses each service's default ports, plus the offset `base - 2379`. */
export function fixedPorts(base: number): PortAllocator {
  const shift = base - DEFAULT_PORT_BASE;
  const ports = (client: number, peer?: number): Ports => ({
    client: client + shift,
    ...(peer === undefined ? {} : { peer: peer + shift }),
    http: client + shift + HTTP_OFFSET,
  });
  return (service, index) => {
    switch (service) {
      case 'consensus':
        return ports(2379 + 10 * index, 2380 + 10 * index);
      case 'storage-shard':
        return ports(2500 + index, 2600 + index);
      case 'txn-coordinator':
        return ports(2700 + index);
      case 'mapreduce-master':
        return ports(2800 + index);
      case 'mapreduce-worker':
        return ports(2900 + index);
    }
  };
}

/** Returns an allocator that takes the ports in order from a list of free ports. */
export function listedPorts(free: readonly number[]): PortAllocator {
  let next = 0;
  const take = (): number => {
    const port = free[next++];
    if (port === undefined) throw new RangeError('fewer free ports than the cluster needs');
    return port;
  };
  return (service) => ({
    client: take(),
    ...(service === 'consensus' || service === 'storage-shard' ? { peer: take() } : {}),
    http: take(),
  });
}

/** Returns the number of free ports that `listedPorts` needs for a cluster of this shape. */
export function portCount(shape: ClusterShape): number {
  return SERVICES.reduce(
    (sum, service) => sum + shape[service] * (service === 'consensus' || service === 'storage-shard' ? 3 : 2),
    0,
  );
}

export function planCluster(shape: ClusterShape, allocate: PortAllocator): ClusterPlan {
  const processes = SERVICES.flatMap((service) =>
    Array.from({ length: shape[service] }, (_, index) => ({
      service,
      id: `${service}-${index + 1}`,
      ports: allocate(service, index),
    })),
  );
  return { processes };
}

/**
 * Plans one more storage node.
 * @param usedIds ids of all present and former storage nodes; the new node gets a higher number
 */
export function planStorageNode(usedIds: readonly string[], allocate: PortAllocator): ProcessPlan {
  const service = 'storage-shard';
  const index = Math.max(0, ...usedIds.map((id) => Number(/^storage-shard-(\d+)$/.exec(id)?.[1] ?? 0)));
  return { service, id: `${service}-${index + 1}`, ports: allocate(service, index) };
}

/** Returns the address (`host:port`) at which a process serves clients. */
export function addressOf(process: ProcessPlan): string {
  return localAddress(process.ports.client);
}

export function addressesOf(plan: ClusterPlan, service: Service): string[] {
  return plan.processes.filter((process) => process.service === service).map(addressOf);
}

/** Returns the command-line flags for one process of a cluster plan. */
export function flagsOf(plan: ClusterPlan, process: ProcessPlan, dataFolder: string): string[] {
  const { host } = plan;
  const at = (name: string | undefined, port = 0): string =>
    name === undefined ? localAddress(port) : formatAddress({ host: name, port });
  const members =
    host?.members ??
    plan.processes.filter(({ service }) => service === 'consensus').map((each) => ({ ...each, host: undefined }));
  const flags: (readonly string[])[] = [
    ['--node-id', process.id],
    ['--data-dir', dataFolder],
    boundFlags(plan, process) ?? ['--listen', at(host?.bind, process.ports.client)],
    ['--http-listen', at(host?.bind, process.ports.http)],
  ];
  if (process.ports.peer !== undefined) flags.push(['--peer-listen', at(host?.bind, process.ports.peer)]);
  if (process.service === 'consensus') {
    flags.push(['--initial-cluster', members.map((each) => `${each.id}=${at(each.host, each.ports.peer)}`).join(',')]);
    const storageNodes =
      host?.storageNodes ?? plan.processes.filter(({ service }) => service === 'storage-shard').length;
    flags.push(['--founding-storage-nodes', String(storageNodes)]);
    if (plan.shards !== undefined) flags.push(['--shards', String(plan.shards)]);
  } else {
    flags.push(['--consensus', members.map((each) => at(each.host, each.ports.client)).join(',')]);
  }
  if (host !== undefined) flags.push(['--host', host.name], host.moreFlags(process.service));
  if (plan.security !== undefined) flags.push(['--certs-dir', plan.security.certsDir]);
  const { jobFolders = [] } = plan.security ?? plan;
  if (process.service === 'mapreduce-master' && jobFolders.length > 0)
    flags.push(['--job-folders', jobFolders.join(',')]);
  // The machines of a larger cluster share no folder that the launcher could know.
  const scratch = plan.scratch ?? (host === undefined ? path.join(path.dirname(dataFolder), 'scratch') : undefined);
  if (process.service === 'mapreduce-master' && scratch !== undefined) flags.push(['--scratch', scratch]);
  return flags.flat();
}

/** Returns the flags with which a member also listens on `plan.bind`; undefined if the process listens as usual. */
function boundFlags({ bind, security }: ClusterPlan, process: ProcessPlan): string[] | undefined {
  if (bind === undefined || bind === loopbackHost() || process.service !== 'consensus') return undefined;
  const address = { host: bind, port: process.ports.client };
  const [own, outer] = [addressOf(process), formatAddress(address)];
  // `::` takes both families, and `0.0.0.0` only its own.
  const includesOwn = isWildcard(outer) && (bind.includes(':') || !loopbackHost().includes(':'));
  const isExposed = security === undefined && !isLoopback(address);
  return [
    '--listen',
    includesOwn ? outer : `${own},${outer}`,
    '--advertise',
    own,
    ...(isExposed ? ['--insecure-listen'] : []),
  ];
}
