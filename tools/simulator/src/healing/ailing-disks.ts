import { SynodError } from '@synod/runtime';
import { RestartRequested } from '@synod/service-kit';
import type { SimNode } from '@synod/simulation';
import { DiskWatch, type WatchedFolder } from '../../../../apps/storage-shard/src/maintenance/disk/disk-watch';
import { checkLog, recoverDisk } from '../../../../apps/storage-shard/src/maintenance/disk/disk-recovery';
import { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import type { StorageNodeOptions } from '../../../../apps/storage-shard/src/maintenance/node-options';
import type { SimulatedCluster } from '../simulated-cluster';
import type { Engine, OpenEngine } from '../storage-engine';

export type Machine = SimNode<StorageNode>;

const RESERVE_BYTES = 1 << 20;
/** Pause between two scrubs of a store. */
const SCRUB_PERIOD_US = 2_000_000;

/**
 * Simulated data folders of the storage nodes. The engine, its scrub and the reaction to damage are production code. This class stands in
 * for the file `VERSION` and the quarantine, which need a real file system.
 */
export class AilingDisks {
  /** Names of the machines whose disks are full. */
  readonly full = new Set<string>();
  /** Description of the corruption that each machine has recorded in its data folder, by machine name. */
  readonly recorded = new Map<string, string>();
  /** Names of the machines that have noticed damage in their store. */
  readonly alarmed = new Set<string>();
  private readonly engines = new Map<string, Engine['tables']>();
  private readonly started = new Map<string, StorageNodeOptions>();

  constructor(private readonly cluster: SimulatedCluster) {
    cluster.createStorage = (options, open) => this.create(options, open);
  }

  /** Returns the options with which a machine's latest process has started. */
  optionsOf({ name }: Machine): StorageNodeOptions {
    return this.started.get(name) as StorageNodeOptions;
  }

  /** Lets a scrub of a running node begin now. The node reacts to what it finds. */
  scrubNow({ name }: Machine): void {
    const scrub = this.engines.get(name)?.scrub(() => Promise.resolve());
    scrub?.catch(() => undefined);
  }

  private async create(base: Omit<StorageNodeOptions, 'store'>, open: OpenEngine): Promise<StorageNode> {
    const { nodeId, ports } = base;
    const folder = this.folderOf(nodeId);
    const { tables, store } = await this.openIntact(base, () =>
      open((corruption) => {
        this.alarmed.add(nodeId);
        folder.onCorruption(corruption);
      }),
    );
    const freeBytes = (): Promise<number> => Promise.resolve(this.full.has(nodeId) ? RESERVE_BYTES - 1 : Infinity);
    const failed = (error: unknown): void => void watch.failed(error);
    const options = { ...base, store, failed, space: { freeBytes, reserveBytes: RESERVE_BYTES } };
    this.started.set(nodeId, options);
    this.engines.set(nodeId, tables);
    const node = new StorageNode(options);
    const end = (error: unknown): void => {
      if (!(error instanceof RestartRequested)) return this.cluster.world.fail(error);
      if (watch.corruption !== undefined) this.recorded.set(nodeId, watch.corruption.message);
      this.restart(nodeId, (machine) => machine.kill('process'));
    };
    const { withdrawal } = node;
    const watch = new DiskWatch({ folder, store: tables, withdrawal, periodUs: SCRUB_PERIOD_US, end, ports });
    // After a failed start, the process ends or restarts.
    await node.start().catch((error: unknown) => new Promise<never>(() => failed(error)));
    return node;
  }

  /** Opens the store. If the folder is corrupt, recovers the disk instead, which ends the process. */
  private async openIntact(options: Omit<StorageNodeOptions, 'store'>, open: OpenEngine): Promise<Engine> {
    const { nodeId, clusterId, ports, coordination, clientTransport: transport } = options;
    try {
      if (this.recorded.has(nodeId)) throw new SynodError('corrupt', this.recorded.get(nodeId) ?? '');
      if (clusterId !== undefined) await checkLog(ports.disk);
      return await open();
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
      const folder = {
        clusterId,
        checkQuarantineRoom: () => Promise.resolve(),
        quarantine: () => this.quarantine(nodeId),
      };
      await recoverDisk(error, { self: options, folder, ports: { ...ports, coordination, transport } });
      throw error;
    }
  }

  private folderOf(name: string): WatchedFolder {
    return {
      onCorruption: () => undefined,
      checkQuarantineRoom: () => Promise.resolve(),
      recordCorruption: (finding) => Promise.resolve(void this.recorded.set(name, finding)),
      findLoss: () => Promise.resolve(undefined),
    };
  }

  /** Replaces the machine's disk and restarts its process. The promise never resolves, because the calling process is killed. */
  private quarantine(name: string): Promise<never> {
    this.cluster.world.probes.sometimes('folder-quarantined');
    this.recorded.delete(name);
    this.restart(name, (machine) => this.cluster.loseDisk(machine));
    return new Promise(() => undefined);
  }

  private restart(name: string, stop: (machine: Machine) => void): void {
    const machine = this.cluster.world.node(name) as Machine;
    this.cluster.world.after(0, () => {
      stop(machine);
      machine.start();
    });
  }
}
