import type { Change, DroppedKeys } from '@synod/messages';
import { partitionPoint } from '@synod/runtime';
import { isDropped } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';

/** Keys from `start` up to the start of the next stretch, and the drops whose ranges contain them. */
interface Stretch {
  readonly start: Buffer;
  readonly drops: DroppedKeys[];
}

/** Drops between a full backup and a moment. Every row of a restore is looked up here, so a lookup is a binary search. */
export class DroppedRanges {
  private readonly stretches: Stretch[] = [{ start: Buffer.alloc(0), drops: [] }];

  add(drop: DroppedKeys): void {
    const first = this.cutAt(drop.start);
    const after = drop.end.length === 0 ? undefined : this.cutAt(drop.end);
    for (const { drops } of this.stretches.slice(first, after)) drops.push(drop);
  }

  /** Reports whether a drop has deleted a version of a key. The rows of the full backup have the version 0. */
  hides(key: Change['key'], version: Timestamp): boolean {
    return (this.stretches[this.indexOf(key)] as Stretch).drops.some((drop) => isDropped(drop, { key, version }));
  }

  /** Makes a stretch begin at a key, and returns its index. */
  private cutAt(key: Buffer): number {
    const index = this.indexOf(key);
    const { start, drops } = this.stretches[index] as Stretch;
    if (start.equals(key)) return index;
    this.stretches.splice(index + 1, 0, { start: key, drops: [...drops] });
    return index + 1;
  }

  private indexOf(key: Buffer): number {
    const { stretches } = this;
    if (stretches.length === 1) return 0;
    return partitionPoint(stretches.length, (index) => (stretches[index] as Stretch).start.compare(key) <= 0) - 1;
  }
}
