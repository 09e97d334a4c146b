import { shardOf } from '@synod/consistent-hashing';
import {
  isOrderedKey,
  isWithinOneTag,
  placeOfKey,
  type ScanRange,
  type Span,
  spanHolds,
  spanOwns,
} from '@synod/messages';
import { presentSpans, type SpanPlacement } from '@synod/metadata';
import { partitionPoint } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Shard with its present span. */
interface Owner extends Span {
  readonly shard: ShardId;
}

/**
 * Owners of all keys at one moment.
 *
 * A formula gives each key its *root*. The first roots have equal spans of hash slots, and the next one has the ordered span. Its keys are
 * routed to that number even before it is founded. Splits divide the span of a root among its *heirs*, of which the root is the first.
 * The keys of a root never change, so long work such as a watch or a job names roots, and looks up their heirs for each request.
 */
export class ShardMap {
  /** Shards that exist, in order. Includes the children of unfinished splits. */
  readonly shards: readonly ShardId[];
  private readonly hashed: readonly ShardId[];
  private readonly spans: readonly (Span | undefined)[];
  /** Heirs of each root that has split, in the order of their spans. */
  private readonly heirs = new Map<ShardId, Owner[]>();
  private readonly epochs = new Map<ShardId, number>();
  private readonly pending = new Map<ShardId, SpanPlacement>();

  constructor(
    readonly hashedCount: number,
    readonly descriptors: readonly SpanPlacement[] = [],
  ) {
    this.hashed = Array.from({ length: hashedCount }, (_, shard) => shard);
    this.shards = [...this.hashed, ...descriptors.map(({ shard }) => shard)];
    this.spans = presentSpans(hashedCount, descriptors);
    const owner = (shard: ShardId): Owner => ({ shard, ...(this.spans[shard] as Span) });
    const roots = [...this.shards];
    for (const child of descriptors) {
      const { shard, parent } = child;
      if (parent === undefined) continue;
      if (child.pending === true) {
        this.pending.set(parent, child);
        continue;
      }
      const root = (roots[shard] = roots[parent] as ShardId);
      if (!this.heirs.has(root)) this.heirs.set(root, [owner(root)]);
      this.heirs.get(root)?.push(owner(shard));
      this.epochs.set(parent, (this.epochs.get(parent) ?? 0) + 1);
    }
    for (const owners of this.heirs.values()) owners.sort((a, b) => (a.start < b.start ? -1 : 1));
  }

  /** Number of unfinished splits. */
  get pendingCount(): number {
    return this.pending.size;
  }

  /** Roots that exist. */
  get roots(): readonly ShardId[] {
    return this.shards.slice(0, this.hashedCount + 1);
  }

  get hasOrderedSpan(): boolean {
    return this.descriptors.length > 0;
  }

  get hasSplits(): boolean {
    return this.heirs.size > 0;
  }

  rootOf(key: Uint8Array): ShardId {
    return isOrderedKey(key) ? this.hashedCount : shardOf(key, this.hashedCount);
  }

  shardOf(key: Uint8Array): ShardId {
    const root = this.rootOf(key);
    return this.heirs.has(root) ? this.heirAt(root, placeOfKey(key)) : root;
  }

  /** Returns the heir of a root that owns a place. */
  heirAt(root: ShardId, place: string): ShardId {
    const owners = this.heirs.get(root) ?? [];
    return owners[lastIndex(owners, ({ start }) => start <= place)]?.shard ?? root;
  }

  /** Returns the heir of a root that owns the places just before `end`. */
  heirBefore(root: ShardId, end: string): ShardId {
    const owners = this.heirs.get(root) ?? [];
    return owners[lastIndex(owners, ({ start }) => start < end)]?.shard ?? root;
  }

  /** Returns the roots of the keys of a range. A range that starts outside the ordered span leaves that span out. */
  rootsOf(range: ScanRange): readonly ShardId[] {
    return isOrderedKey(range.start) || isWithinOneTag(range) ? [this.rootOf(range.start)] : this.hashed;
  }

  /** Returns the shards that may own a key of a range, among the heirs of `roots`. */
  shardsOf(range: ScanRange, roots = this.rootsOf(range)): readonly ShardId[] {
    return this.heirs.size === 0 ? roots : roots.flatMap((root) => this.heirsOf(root, range));
  }

  /** Returns the heirs of a root in the order of their spans: all, or those that may own a key of a range. */
  heirsOf(root: ShardId, range?: ScanRange): readonly ShardId[] {
    let owners = this.heirs.get(root);
    if (owners === undefined) return [root];
    if (range !== undefined && root === this.hashedCount) {
      const [from, to] = [range.start.toString('latin1'), range.end.toString('latin1')];
      const first = lastIndex(owners, ({ start }) => start <= from);
      const last = lastIndex(owners, ({ start }) => to === '' || start < to);
      owners = owners.slice(first, 1 + Math.max(first, last));
    } else if (range !== undefined && isWithinOneTag(range)) return [this.heirAt(root, placeOfKey(range.start))];
    return owners.map(({ shard }) => shard);
  }

  /** Returns the present span of a shard; undefined if the shard is unknown, or the child of an unfinished split. */
  spanOf(shard: ShardId): Span | undefined {
    return this.spans[shard];
  }

  descriptorOf(shard: ShardId): SpanPlacement | undefined {
    return this.descriptors[shard - this.hashedCount];
  }

  /** Returns the shard that owns a shard's keys in an older map: the shard itself, or the one from which it descends. */
  ancestorIn(older: ShardMap, shard: ShardId): ShardId {
    let ancestor = shard;
    while (ancestor > this.hashedCount && older.spanOf(ancestor) === undefined)
      ancestor = this.descriptorOf(ancestor)?.parent as ShardId;
    return ancestor;
  }

  /** Returns the child of a shard's unfinished split. */
  pendingChildOf(shard: ShardId): SpanPlacement | undefined {
    return this.pending.get(shard);
  }

  /** Reports whether an unfinished split takes a key from a shard. */
  isLeaving(shard: ShardId, key: Buffer): boolean {
    const child = this.pending.get(shard);
    return child !== undefined && spanOwns(child, key);
  }

  /** Reports whether a shard owns a key, or has a copy of it because it is a definition. */
  holds(shard: ShardId, key: Buffer): boolean {
    const span = this.spans[shard];
    return span === undefined ? this.rootOf(key) === shard : spanHolds(span, key);
  }

  /** Returns the field `epochs` of a request to some shards. */
  epochsOf(shards: readonly ShardId[]): number[] | undefined {
    if (this.epochs.size === 0 || !shards.some((shard) => this.epochs.has(shard))) return undefined;
    return shards.map((shard) => this.epochs.get(shard) ?? 0);
  }
}

/** Returns the index of the last owner that passes a test, or 0. The owners that pass must come first. */
function lastIndex(owners: readonly Owner[], passes: (owner: Owner) => boolean): number {
  const count = partitionPoint(owners.length, (index) => passes(owners[index] as Owner));
  return Math.max(0, count - 1);
}
