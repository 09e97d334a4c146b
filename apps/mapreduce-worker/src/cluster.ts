import { clusterCodec, clusterKey, type Coordination, NodeDirectory, RangeMirror } from '@synod/metadata';
import type { Log, Random, Timers } from '@synod/runtime';
import type { MasterDirectory } from './masters/master-links';

interface ClusterPorts {
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly coordination: Coordination;
}

/** Metadata that a worker needs from its cluster: the id of the cluster, and the MapReduce masters. */
export class ClusterView {
  readonly directory: MasterDirectory;
  private readonly nodes: NodeDirectory;
  private readonly cluster: RangeMirror;

  constructor(ports: ClusterPorts) {
    this.nodes = new NodeDirectory(ports, 'mapreduce-master');
    this.cluster = new RangeMirror(ports, { key: clusterKey() });
    this.directory = {
      masters: () => this.nodes.candidates('mapreduce-master').map(({ address }) => address),
      onChange: (listener) => this.nodes.onChange(listener),
    };
  }

  /** Waits until the cluster is created, and returns its id. */
  clusterId(): Promise<string> {
    return this.cluster.waitFor(() => {
      const entry = this.cluster.get(clusterKey());
      return entry === undefined ? undefined : clusterCodec.decode(entry).clusterId;
    });
  }

  close(): void {
    this.nodes.close();
    this.cluster.close();
  }
}
