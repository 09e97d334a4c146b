import {
  isDefinitionKey,
  type Mutation,
  slotsOf,
  type Span,
  spanHolds,
  spanOfCollection,
  spanOwns,
} from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { KeyWindow } from '@synod/table-engine';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardWork } from '../commands';
import { keyBytes } from '../rows/key-text';
import type { Prepared } from '../rows/lock-table';
import type { Owner, SpanRow, Split } from './span-row';

/**
 * Keys that splits have left to a shard, at one position of its log. Invariant `one-owner-per-key`: a parent gives keys up before its
 * child takes them, and never gets them back. So a write checks its keys when it is applied, and a read after it has read.
 */
export class Ownership {
  /** @param row undefined for a shard that has had no part in a split */
  constructor(readonly row?: SpanRow) {}

  get owner(): Owner | undefined {
    return this.row?.kind === 'owner' ? this.row : undefined;
  }

  get split(): Split | undefined {
    return this.owner?.split;
  }

  get epoch(): number {
    return this.owner?.children.length ?? 0;
  }

  owns(key: Buffer): boolean {
    const { row } = this;
    return row === undefined || (row.kind === 'owner' && spanOwns(row.span, key));
  }

  /** Reports whether the shard has all rows of the collection with a prefix. */
  ownsCollection(prefix: Buffer): boolean {
    if (this.row === undefined) return true;
    return this.owns(prefix) && (spanOfCollection(prefix) as Span).end <= (this.owner as Owner).span.end;
  }

  /** Like `owns`, but also true for the shard's copy of a definition. */
  holds(key: Buffer): boolean {
    const { row } = this;
    return row === undefined || (row.kind === 'owner' && spanHolds(row.span, key));
  }

  /** Returns the mutations before the first one that has a key elsewhere. */
  runnable(mutations: readonly Mutation[]): readonly Mutation[] {
    const refused = this.row === undefined ? -1 : mutations.findIndex((mutation) => !this.canRun(mutation));
    return refused < 0 ? mutations : mutations.slice(0, refused);
  }

  /** Reports whether the sender of a transaction's part has divided the transaction as the shards are now. */
  admits({ reads, writes, ranges, epoch = 0 }: ShardWork): boolean {
    if (this.row === undefined) return true;
    const concernsChildren = (ranges?.length ?? 0) > 0 || writes.some(({ key }) => isDefinitionKey(keyBytes(key)));
    if (concernsChildren && epoch !== this.epoch) return false;
    return [...reads, ...writes].every(({ key }) => this.holds(keyBytes(key)));
  }

  private canRun(mutation: Mutation): boolean {
    if (mutation.kind !== 'conditional') return this.owns(mutation.key);
    const isOnlyHere = (key: Buffer): boolean => (isDefinitionKey(key) ? this.ownsCollection(key) : this.owns(key));
    return mutation.checks.every(({ key }) => this.holds(key)) && mutation.writes.every(({ key }) => isOnlyHere(key));
  }
}

/** Returns the error that makes a client read the map of shards again. */
export function hasSplit(shard: ShardId): SynodError {
  return new SynodError('wrong-shard', `shard ${shard} has split`);
}

export function windowOf(span: Span): KeyWindow {
  return slotsOf(span) === undefined
    ? { start: keyBytes(span.start), end: keyBytes(span.end) }
    : (key) => spanOwns(span, key);
}

/** Reports whether the child with a span would need one of the locks (invariant `locks-never-move`). */
export function reachesInto(
  span: Span,
  { exclusive, shared, ranges }: Pick<Prepared, 'exclusive' | 'shared' | 'ranges'>,
): boolean {
  return (
    exclusive.some((key) => spanHolds(span, keyBytes(key))) ||
    // The parent keeps its copy of a definition, where a reader's lock still stops every writer.
    shared.some((key) => spanOwns(span, keyBytes(key))) ||
    ranges.some(({ start, end }) => slotsOf(span) !== undefined || (start < span.end && span.start < end))
  );
}
