import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  addressesOf,
  type ClusterPlan,
  DEFAULT_SHAPE,
  freePorts,
  listedPorts,
  planCluster,
  portCount,
  securePlan,
  SHOWN_SHARDS,
  Supervisor,
} from '@synod/launcher';
import type { EtcdCredentials, Service } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { type Client, openClient } from '@synod/sdk';

/** Folder with the bundled programs of all services. */
export const PROGRAMS = path.resolve(__dirname, '../../apps');

/** A cluster of processes on free loopback ports, with its data in a temporary folder. */
export class DemoCluster {
  /** Certificate of the `root` user, if the cluster is secure. */
  private readonly rootTls: TlsMaterial | undefined;

  private constructor(
    readonly folder: string,
    readonly plan: ClusterPlan,
    readonly supervisor: Supervisor,
  ) {
    this.rootTls = plan.security && new TlsMaterial(clientTlsFiles(plan.security.certsDir, 'root'), silentLog);
  }

  static async create(secure: boolean, say: (text: string) => void): Promise<DemoCluster> {
    const folder = await mkdtemp(path.join(tmpdir(), 'synod-demo-'));
    const ports = listedPorts(await freePorts(portCount(DEFAULT_SHAPE)));
    const plain = { ...planCluster(DEFAULT_SHAPE, ports), shards: SHOWN_SHARDS };
    const plan = secure ? await securePlan(plain, folder, [folder]) : plain;
    const supervisor = new Supervisor({
      plan,
      folder,
      programs: PROGRAMS,
      restart: true,
      report: (event) => {
        if (event.kind === 'died') say(`${event.id} died unexpectedly: ${event.error ?? event.cause}`);
      },
    });
    return new DemoCluster(folder, plan, supervisor);
  }

  addresses(service: Service): string[] {
    return addressesOf(this.plan, service);
  }

  /** Connects a client. In a secure cluster, a client without credentials presents the certificate of the `root` user. */
  connect(credentials?: EtcdCredentials): Promise<Client> {
    const { security } = this.plan;
    const tls = security && clientTlsFiles(security.certsDir, credentials === undefined ? 'root' : undefined);
    return openClient({ endpoints: this.addresses('consensus'), credentials, tls });
  }

  /** Returns new channels for direct gRPC calls as root. The caller closes the channels. */
  channels(): GrpcChannels {
    return new GrpcChannels({}, channelTls(this.rootTls));
  }

  /** Returns the ids of the processes that are down. */
  dead(): string[] {
    const running = new Set(this.supervisor.running().map(({ id }) => id));
    return this.plan.processes.map(({ id }) => id).filter((id) => !running.has(id));
  }

  /** Stops all processes and removes the folder. */
  async remove(): Promise<void> {
    this.rootTls?.close();
    await this.supervisor.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}
