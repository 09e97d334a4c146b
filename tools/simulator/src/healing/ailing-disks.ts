import { SelfRepair } from '@synod/membership';
import { SynodError } from '@synod/runtime';
import type { SimNode } from '@synod/simulation';
import { checkLog, recoverDisk } from '../../../../apps/storage-shard/src/health/disk-recovery';
import type { StorageNode } from '../../../../apps/storage-shard/src/node';
import type { StorageNodeOptions } from '../../../../apps/storage-shard/src/node-options';
import type { SimulatedCluster } from '../simulated-cluster';

export type Machine = SimNode<StorageNode>;

const RESERVE_BYTES = 1 << 20;

/** Simulated data folders of the storage nodes. This class stands in for the production code, which needs a real file system. */
export class AilingDisks {
  /** Names of the machines whose disks are full. */
  readonly full = new Set<string>();
  /** Description of the corruption that each machine has recorded in its data folder, by machine name. */
  readonly recorded = new Map<string, string>();
  private readonly started = new Map<string, StorageNodeOptions>();

  constructor(private readonly cluster: SimulatedCluster) {
    cluster.prepareStorage = (options) => this.open(options);
  }

  /** Returns the options with which a machine's latest process has started. */
  optionsOf({ name }: Machine): StorageNodeOptions {
    return this.started.get(name) as StorageNodeOptions;
  }

  /** Makes a running node react as if its background disk check (scrub) had found a damaged block. */
  rotStore(machine: Machine): void {
    const { withdrawal } = machine.host as StorageNode;
    const corruption = new SynodError('corrupt', 'a block has a wrong checksum');
    const repair = new SelfRepair({
      checkRepairable: () => Promise.resolve(),
      record: (finding) => Promise.resolve(void this.recorded.set(machine.name, finding)),
      restart: () => this.restart(machine, () => machine.kill('process')),
      ports: this.optionsOf(machine).ports,
    });
    repair.membership = withdrawal;
    withdrawal.begin(corruption);
    void repair.handleCorruption(corruption);
  }

  private async open(options: StorageNodeOptions): Promise<StorageNodeOptions> {
    const { nodeId, clusterId, ports, coordination, clientTransport: transport } = options;
    this.started.set(nodeId, options);
    try {
      if (this.recorded.has(nodeId)) throw new SynodError('corrupt', this.recorded.get(nodeId) ?? '');
      if (clusterId !== undefined) await checkLog(ports.disk);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
      const folder = {
        clusterId,
        checkQuarantineRoom: () => Promise.resolve(),
        quarantine: () => this.quarantine(nodeId),
      };
      await recoverDisk(error, { self: options, folder, ports: { ...ports, coordination, transport } });
    }
    const freeBytes = (): Promise<number> => Promise.resolve(this.full.has(nodeId) ? RESERVE_BYTES - 1 : Infinity);
    return { ...options, space: { freeBytes, reserveBytes: RESERVE_BYTES } };
  }

  /** Replaces the machine's disk and restarts its process. The promise never resolves, because the calling process is killed. */
  private quarantine(name: string): Promise<never> {
    const machine = this.cluster.world.node(name) as Machine;
    this.cluster.world.probes.sometimes('folder-quarantined');
    this.recorded.delete(name);
    this.restart(machine, () => this.cluster.loseDisk(machine));
    return new Promise(() => undefined);
  }

  private restart(machine: Machine, stop: () => void): void {
    this.cluster.world.after(0, () => {
      stop();
      machine.start();
    });
  }
}
