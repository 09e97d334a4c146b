import type { nodeV1 } from '@synod/messages';
import type { ClusterEvent, Health, ShardView } from '../api';
import { HOUR_MS } from './history';

const EVENTS_MAX = 100;
/** Delay of the event loop from which a node counts as having stood still. */
const STALL_MS = 2_000;
/** Time within which the shards that one node takes from another count as one event. */
const SAME_TAKEOVER_MS = 10_000;

/** Events of the last hour. Some come from the nodes' own records, and the others from comparing two looks at the cluster. */
export class Events {
  /** Events by a name that is the same whenever a node reports the same event again. */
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
