import { serviceDefinition } from '@synod/messages';
import { type EtcdCoordination, type LeaderRecord, nodeCodec, nodeKey } from '@synod/metadata';
import type { GrpcChannels } from '@synod/rpc';
import type { Transport } from '@synod/runtime';
import { StoreClient } from '@synod/store-client';
import { Election } from './leadership/election';
import type { Candidate } from './leadership/term';
import type { Ports } from './ports';
import { clusterStore } from './store/cluster-store';
import type { JobStore } from './store/job-store';

interface ClusterPorts extends Ports {
  readonly transport: Transport;
  readonly channels: GrpcChannels;
}

/** Connects a master to a cluster, so that it can become the leader, and jobs can read from the store. */
export class ClusterMembership {
  readonly store: JobStore;
  /** Resolves when no master of the previous release can return. */
  readonly finalized: Promise<void>;
  private readonly client: StoreClient;
  private election: Election | undefined;

  constructor(
    private readonly ports: ClusterPorts,
    private readonly coordination: EtcdCoordination,
    consensus: readonly string[],
  ) {
    this.client = new StoreClient(this.coordination, () => consensus, ports);
    this.store = clusterStore(this.client, (token) => {
      const tokens = { token, renewToken: () => Promise.resolve(token) };
      return new StoreClient(this.coordination, () => consensus, { ...ports, tokens });
    });
    const { store } = this.client.routing;
    this.finalized = new Promise((resolve) => store.onChange(() => void (store.supports('sealed-jobs') && resolve())));
  }

  /** Waits until the cluster is created, and returns its id. */
  async clusterId(): Promise<string> {
    return (await this.client.routing.ready()).clusterId;
  }

  /** Joins the leader election, so that this master takes over whenever there is no leader. */
  standForElection(self: LeaderRecord, candidate: Candidate): void {
    const { FollowLeader } = serviceDefinition('synod.mapreduce.v1.Master');
    const followLeader = (address: string, signal: AbortSignal) =>
      this.ports.channels.callServerStream(address, FollowLeader, {}, { idempotent: true, signal });
    this.election = new Election({ ...this.ports, coordination: this.coordination, followLeader }, self, candidate);
  }

  /** Returns the address of a registered worker; undefined if no worker has this id. */
  async workerAddress(nodeId: string): Promise<string | undefined> {
    const [entry] = (await this.coordination.range(nodeKey('mapreduce-worker', nodeId))).entries;
    return entry && nodeCodec.decode(entry).address;
  }

  /** Reports whether a worker is registered with a release that is too old. */
  refusesWorker(nodeId: string): boolean {
    return this.client.routing.refuses('mapreduce-worker', nodeId);
  }

  /** Leaves the election, and ends this master's term. */
  async resign(): Promise<void> {
    await this.election?.stop();
  }

  close(): void {
    this.client.close();
  }
}
