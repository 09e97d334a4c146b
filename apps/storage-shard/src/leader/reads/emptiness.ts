import type { ScanPage } from '@synod/table-engine';
import type { Timestamp } from '@synod/two-phase-commit';
import type { ShardStateMachine } from '../../state/shard-state-machine';

/**
 * Memory that an ordered shard has no live key, which saves later pages their search in the tables. It says nothing about writes that are
 * not applied yet, so a read takes all its other steps.
 */
export class Emptiness {
  private known: { readonly sinceTs: Timestamp; readonly changeCount: number } | undefined;

  constructor(private readonly state: Pick<ShardStateMachine, 'memory' | 'rows'>) {}

  /** Number that rises with every change of the shard's versions, other than garbage collection. */
  get changeCount(): number {
    return this.state.memory.versionsWritten + this.state.memory.replacements;
  }

  holdsAt(readTs: Timestamp): boolean {
    return this.known?.changeCount === this.changeCount && readTs >= this.known.sinceTs;
  }

  /** @param changeCount value at the time of the page's snapshot */
  learn(
    page: ScanPage,
    { start, end }: { readonly start: Buffer; readonly end: Buffer | undefined },
    readTs: Timestamp,
    changeCount: number,
  ): void {
    const { versions } = this.state.rows.keys;
    const { window } = versions;
    if (typeof window !== 'object' || page.emptySources?.includes(versions) !== true) return;
    if (start.compare(window.start) > 0 || (end !== undefined && end.compare(window.end) < 0)) return;
    this.known = { sinceTs: readTs, changeCount };
  }
}
