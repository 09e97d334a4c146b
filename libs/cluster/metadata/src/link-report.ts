import type { Clock } from '@synod/runtime';
import { type SickPeer, UNREACHABLE_MAX, type UnreachableNode } from './metadata';

/** Time after which a silent node counts as unreachable. The registration of a node that is down has expired by then. */
const SILENT_US = 11_000_000;

/** Decides which broken links and sick peers a node publishes. Each change of a registration goes to every client, so a node that merely stops causes none. */
export class LinkReport {
  private silentSinceUs = new Map<string, number>();

  /** @param silent returns the nodes that do not answer on some link at present. The first entry for a node counts. */
  constructor(
    private readonly clock: Clock,
    private readonly silent: () => readonly UnreachableNode[],
    readonly sickPeers: () => readonly SickPeer[] = () => [],
  ) {}

  /** Returns the nodes that answer only through a relay, and those that were silent at every call for a while. */
  unreachable(): UnreachableNode[] {
    const nowUs = this.clock.monotonicUs();
    const before = this.silentSinceUs;
    const found = new Map<string, UnreachableNode>();
    this.silentSinceUs = new Map();
    for (const node of this.silent()) {
      const key = `${node.service}/${node.nodeId}`;
      const sinceUs = before.get(key) ?? nowUs;
      this.silentSinceUs.set(key, sinceUs);
      if (!found.has(key) && (node.via !== undefined || nowUs - sinceUs >= SILENT_US)) found.set(key, node);
    }
    return [...found.keys()]
      .sort()
      .slice(0, UNREACHABLE_MAX)
      .flatMap((key) => found.get(key) ?? []);
  }
}
