import { busyLeaders } from '@synod/consistent-hashing';
import type { StoreState } from './store-state';

/** Time for which a node must be busy. Leaders measure in periods of 10 s, so the reports of one load can be two periods apart. */
const LASTING_US = 30_000_000;

/**
 * Measures how long each storage node has led far more operations than the others. When a load begins or grows, the first node that
 * reports it looks busy too. A transfer would then only interrupt writes, at the worst moment.
 */
export class Hotspots {
  private busySinceUs = new Map<string, number>();

  /** Returns the nodes that have been busy for long enough, and the time until another one has (Infinity if there is none). */
  observe({ shards }: StoreState, nowUs: number): { lasting: ReadonlySet<string>; nextInUs: number } {
    const busy = busyLeaders(
      shards.map(({ report, target }) => target?.leader ?? report.leader),
      shards.map(({ report }) => report.load ?? 0),
    );
    this.busySinceUs = new Map(busy.map((nodeId) => [nodeId, this.busySinceUs.get(nodeId) ?? nowUs]));
    const leftUs = (nodeId: string): number => (this.busySinceUs.get(nodeId) ?? nowUs) + LASTING_US - nowUs;
    return {
      lasting: new Set(busy.filter((nodeId) => leftUs(nodeId) <= 0)),
      nextInUs: Math.min(...busy.map(leftUs).filter((us) => us > 0)),
    };
  }
}
