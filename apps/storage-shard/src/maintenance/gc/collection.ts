import type { Routing } from '@synod/routing';
import { type Log, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ShardHost } from '../../leader/shard-host';

/** Maximum number of shards that a node garbage-collects at the same time. */
const RUNNING_MAX = 8;

/** Runs the garbage collectors of the shards that a node leads. The shards take turns. */
export class Collection implements BackgroundTask {
  private readonly waiting = new Set<ShardHost>();
  private readonly running = new Set<ShardHost>();
  private diskFull = false;

  constructor(
    private readonly log: Log,
    private readonly hosts: ReadonlyMap<ShardId, ShardHost>,
    private readonly routing: Pick<Routing, 'nodes'>,
  ) {}

  tick(): void {
    this.diskFull = this.routing.nodes('storage-shard').some(({ full }) => full === true);
    for (const host of this.hosts.values()) if (host.leads && !this.running.has(host)) this.waiting.add(host);
    this.runWaiting();
  }

  stop(): void {
    this.waiting.clear();
  }

  private runWaiting(): void {
    for (const host of this.waiting) {
      if (this.running.size === RUNNING_MAX) return;
      void this.run(host);
    }
  }

  private async run(host: ShardHost): Promise<void> {
    this.waiting.delete(host);
    this.running.add(host);
    try {
      await host.collector.collect(this.diskFull, () => this.running.size);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.log.debug('garbage collection was interrupted', { reason: error.message });
    }
    this.running.delete(host);
    this.runWaiting();
  }
}
