import type { nodeV1 } from '@synod/messages';
import type { ClusterEvent, Health, ShardView } from '../api';
import { HOUR_MS } from './history';

const EVENTS_MAX = 100;
/** Minimum event-loop delay at which a node counts as stalled. */
const STALL_MS = 2_000;
/** Time window for merging events. Shard takeovers between the same two nodes within this window count as one event. */
const SAME_TAKEOVER_MS = 10_000;

/** Cluster events of the last hour. Nodes record some events themselves. The console detects the others by comparing consecutive polls. */
export class Events {
  /** Events by deduplication key. An event that a node reports twice gets the same key. */
  private readonly events = new Map<string, ClusterEvent>();

  newestFirst(nowMs: number): ClusterEvent[] {
    return [...this.events.values()]
      .filter(({ timeMs }) => Math.abs(nowMs - timeMs) <= HOUR_MS)
      .sort((a, b) => b.timeMs - a.timeMs);
  }

  /** Adds the events that a node has recorded, even those from a time when nobody looked. */
  reported(node: string, { startedMs, leadership, samples }: nodeV1.GetVitalsResponse__Output): void {
    this.add({ kind: 'started', node, timeMs: Number(startedMs) });
    if (leadership !== null) {
      const { sinceMs, previous, previousSilent } = leadership;
      this.add({ kind: 'leads', node, timeMs: Number(sinceMs), previous, previousSilent });
    }
    for (const { timeMs, loopDelayMs: delayMs } of samples) {
      if (delayMs >= STALL_MS) this.add({ kind: 'stalled', node, timeMs: Number(timeMs), delayMs });
    }
  }

  healthChanged(node: string, before: Health, after: Health, timeMs: number): void {
    if (before === 'unknown' || (before === 'silent') === (after === 'silent')) return;
    this.add({ kind: after === 'silent' ? 'silent' : 'back', node, timeMs });
  }

  shardsChanged(before: readonly ShardView[], after: readonly ShardView[], timeMs: number): void {
    after.forEach(({ leader: node }, shard) => {
      const previous = before[shard]?.leader ?? node;
      if (previous === node) return;
      const same = [...this.events.values()].find(
        (event) =>
          event.kind === 'took-shards' &&
          event.node === node &&
          event.previous === previous &&
          timeMs - event.timeMs < SAME_TAKEOVER_MS,
      );
      if (same?.kind === 'took-shards') same.count++;
      else this.add({ kind: 'took-shards', node, previous, count: 1, timeMs });
    });
  }

  private add(event: ClusterEvent): void {
    this.events.set(`${event.kind} ${event.node} ${event.timeMs} ${'previous' in event ? event.previous : ''}`, event);
    if (this.events.size <= EVENTS_MAX) return;
    const [oldest] = [...this.events].reduce((a, b) => (b[1].timeMs < a[1].timeMs ? b : a));
    this.events.delete(oldest);
  }
}
