import { SynodError } from '@synod/runtime';
import type { BackgroundTask, BackgroundTasks } from '../background-task';
import type { ShardHost } from '../../leader/shard-host';
import type { TaskNode } from '../replicas/shard-replicas';

/** Maximum number of shards that a node garbage-collects at the same time. */
const RUNNING_MAX = 8;

/** Runs the garbage collectors of the shards that a node leads. The shards wait in one queue. */
export class Collection implements BackgroundTask {
  private readonly waiting = new Set<ShardHost>();
  private readonly running = new Set<ShardHost>();
  private diskFull = false;

  constructor(private readonly node: TaskNode & { readonly tasks: BackgroundTasks }) {}

  tick(): void {
    const wasFull = this.diskFull;
    this.diskFull = this.node.routing.nodes('storage-shard').some(({ full }) => full === true);
    if (this.diskFull !== wasFull) this.node.tasks.active.touchAll();
    for (const { host } of this.node.replicas.activeLeaders())
      if (host.serves && !this.running.has(host)) this.waiting.add(host);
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
      this.node.options.ports.log.debug('garbage collection was interrupted', { reason: error.message });
    }
    this.running.delete(host);
    this.runWaiting();
  }
}
