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
  Supervisor,
} from '@synod/launcher';
import type { Service } from '@synod/metadata';

/** A cluster of processes on free loopback ports, with its data in a temporary folder. */
export class DemoCluster {
  private constructor(
    readonly folder: string,
    readonly plan: ClusterPlan,
    readonly supervisor: Supervisor,
  ) {}

  static async create(say: (text: string) => void): Promise<DemoCluster> {
    const folder = await mkdtemp(path.join(tmpdir(), 'synod-demo-'));
    const plan = planCluster(DEFAULT_SHAPE, listedPorts(await freePorts(portCount(DEFAULT_SHAPE))));
    const supervisor = new Supervisor({
      plan,
      folder,
      programs: path.resolve(__dirname, '../../apps'),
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

  /** Returns the ids of the processes that are down. */
  dead(): string[] {
    const running = new Set(this.supervisor.running().map(({ id }) => id));
    return this.plan.processes.map(({ id }) => id).filter((id) => !running.has(id));
  }

  /** Stops all processes and removes the folder. */
  async remove(): Promise<void> {
    await this.supervisor.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}
