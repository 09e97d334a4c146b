import { SynodClient } from '@synod/client';
import { EtcdCoordination, type EtcdCredentials, type NodeRegistration, Registration } from '@synod/metadata';
import type { GrpcChannels } from '@synod/rpc';
import { type Clock, type Log, type Random, SynodError, type Timers, type Transport } from '@synod/runtime';
import type { SnapshotStore } from './input-plan';

interface ClusterPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly transport: Transport;
  readonly channels: GrpcChannels;
}

/** Connects a master to a cluster, so that workers and clients can find the master, and jobs can read from the store. */
export class ClusterMembership {
  readonly store: SnapshotStore;
  readonly coordination: EtcdCoordination;
  private readonly client: SynodClient;
  private registration: Registration | undefined;

  constructor(
    private readonly ports: ClusterPorts,
    private readonly consensus: readonly string[],
    credentials?: EtcdCredentials,
  ) {
    this.coordination = new EtcdCoordination(ports, { endpoints: consensus, identity: 'service', credentials });
    this.client = new SynodClient(this.coordination, () => consensus, ports);
    const { kv, timestamps, holds } = this.client;
    this.store = {
      openSnapshot: () => timestamps.next(),
      hold: (ts) => holds.hold(ts),
      rows: (range, token) => (token === undefined ? kv.rows(range) : this.rowsOfJob(range, token)),
    };
  }

  /** Registers this master, and waits until the cluster is created. @returns the cluster id */
  async join(self: Omit<NodeRegistration, 'service'>): Promise<string> {
    const ports = { ...this.ports, coordination: this.coordination };
    this.registration = new Registration(ports, { service: 'mapreduce-master', ...self });
    this.registration.start();
    return (await this.client.routing.ready()).clusterId;
  }

  async leave(): Promise<void> {
    await this.registration?.stop();
    this.client.close();
    this.coordination.close();
  }

  /** Reads rows with a job's token. In a secure cluster, the master's own certificate does not open the store. */
  private async *rowsOfJob(
    range: Parameters<SnapshotStore['rows']>[0],
    token: string,
  ): ReturnType<SnapshotStore['rows']> {
    const tokens = { token, renewToken: () => Promise.resolve(token) };
    const client = new SynodClient(this.coordination, () => this.consensus, { ...this.ports, tokens });
    try {
      yield* client.kv.rows(range);
    } finally {
      client.close();
    }
  }
}

/** Placeholder store for a master that runs without a cluster. Every read fails. */
export const noStore: SnapshotStore = {
  openSnapshot: () => Promise.reject(standalone()),
  hold: () => {
    throw standalone();
  },
  rows: () => {
    throw standalone();
  },
};

function standalone(): SynodError {
  return new SynodError(
    'failed-precondition',
    'this master was started without --consensus, so there is no store to read',
  );
}
