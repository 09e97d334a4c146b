import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ClusterPlan } from '@synod/launcher';
import { Link, type LinkState } from './link';

/**
 * Fault injector for the networks, disks and clocks of a cluster's masters and workers.
 * Works together with `machine.cjs`, which is loaded into each process.
 */
export class Machines {
  private readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-machines-'));
  private readonly all: Link[] = [];
  /** Environment variables with which the cluster's processes must start. */
  readonly environment = {
    NODE_OPTIONS: `--require ${JSON.stringify(path.join(__dirname, 'machine.cjs'))}`,
    MACHINES: this.folder,
  };

  /** Creates a link from each master and worker to every other node. */
  async connect({ processes }: ClusterPlan): Promise<void> {
    for (const from of processes.filter(({ service }) => service.startsWith('mapreduce'))) {
      const relays: Record<number, number> = {};
      for (const { id, ports } of processes.filter((to) => to !== from)) {
        const link = new Link(from.id, id, ports.client);
        this.all.push(link);
        relays[ports.client] = await link.listen();
      }
      this.write(from.id, 'links', JSON.stringify(relays));
    }
  }

  /** Returns the links between two groups of nodes, in both directions. Each group is given as a prefix of node ids. */
  links(one: string, other = ''): Link[] {
    const joins = (a: string, b: string): boolean => a.startsWith(one) && b.startsWith(other);
    return this.all.filter(({ from, to }) => joins(from, to) || joins(to, from));
  }

  setLinks(state: LinkState, one: string, other = ''): void {
    for (const link of this.links(one, other)) link.state = state;
  }

  /** Makes the file writes of a worker and its executors fail with an error code. */
  failWrites(worker: string, code: 'ENOSPC' | 'EROFS'): void {
    this.write(worker, 'disk', code);
  }

  shiftClock(node: string, offsetMs: number): void {
    this.write(node, 'clock', String(offsetMs));
  }

  /** Ends all faults. */
  repair(): void {
    this.setLinks('healthy', '');
    for (const node of new Set(this.all.map(({ from }) => from))) {
      for (const setting of ['disk', 'clock']) this.write(node, setting, '');
    }
  }

  remove(): void {
    for (const link of this.all) link.close();
    rmSync(this.folder, { recursive: true });
  }

  private write(node: string, setting: string, value: string): void {
    writeFileSync(path.join(this.folder, `${node}.${setting}`), value);
  }
}
