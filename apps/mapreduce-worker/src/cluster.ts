import {
  clusterCodec,
  clusterKey,
  EtcdCoordination,
  type EtcdCredentials,
  NodeDirectory,
  type NodeRegistration,
  RangeMirror,
  Registration,
} from '@synod/metadata';
import type { GrpcChannels } from '@synod/rpc';
import type { Clock, Log, Random, Timers } from '@synod/runtime';
import type { MasterDirectory } from './masters/master-links';

interface ClusterPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly channels: GrpcChannels;
}

/** Connects a worker to a cluster: registers the worker, and finds the MapReduce masters. */
export class ClusterMembership {
  readonly directory: MasterDirectory;
  private readonly ports: ClusterPorts & { readonly coordination: EtcdCoordination };
  private readonly nodes: NodeDirectory;
  private readonly cluster: RangeMirror;
  private registration: Registration | undefined;

  constructor(ports: ClusterPorts, consensus: readonly string[], credentials?: EtcdCredentials) {
    const options = { endpoints: consensus, identity: 'service', credentials } as const;
    this.ports = { ...ports, coordination: new EtcdCoordination(ports, options) };
    this.nodes = new NodeDirectory(this.ports, 'mapreduce-master');
    this.cluster = new RangeMirror(this.ports, { key: clusterKey() });
    this.directory = {
      masters: () => this.nodes.nodes('mapreduce-master').map(({ address }) => address),
      onChange: (listener) => this.nodes.onChange(listener),
    };
  }

  /** Registers this worker, and waits until the cluster is created. @returns the cluster id */
  join(self: Omit<NodeRegistration, 'service'>): Promise<string> {
    this.registration = new Registration(this.ports, { service: 'mapreduce-worker', ...self });
    this.registration.start();
    return this.cluster.waitFor(() => {
      const entry = this.cluster.get(clusterKey());
      return entry === undefined ? undefined : clusterCodec.decode(entry).clusterId;
    });
  }

  async leave(): Promise<void> {
    await this.registration?.stop();
    this.nodes.close();
    this.cluster.close();
    this.ports.coordination.close();
  }
}
