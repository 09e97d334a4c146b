import type { Span } from '@synod/messages';
import type { ByteReader, ByteWriter } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { laterRelease, readValue, type Value, writeValue } from '../rows/row-codec';
import { decodeSpanRow, encodeSpanRow, readSpan, type SpanRow, writeSpan } from './span-row';

/** Rows for the log of a child, read at one moment of its parent. */
export interface Inheritance {
  readonly kind: 'inherit';
  /** Length of the parent's journal at that moment. */
  readonly asOf: number;
  /** Stored rows, without the shard's prefix. An undefined value removes the row. */
  readonly rows: readonly { readonly key: Buffer; readonly value: Value }[];
  /** State of the child after these rows. The last rows make it an owner. */
  readonly next: SpanRow;
  /** Garbage-collection limits of the parent. */
  readonly safePoint: Timestamp;
  readonly cutoverTs: Timestamp | undefined;
}

/** Logged step of a split; `Splitter` gives their order. A step that does not fit the shard's state has no effect. */
export type SplitStep =
  | Inheritance
  /** `kept` and `given` are the two parts of the parent's span. */
  | { readonly kind: 'begin'; readonly child: ShardId; readonly kept: Span; readonly given: Span }
  | { readonly kind: 'commit' | 'end'; readonly child: ShardId }
  | { readonly kind: 'purge'; readonly child: ShardId; readonly rows: readonly Buffer[] };

/** A command encodes the kind of a step as its index in this list. */
const KINDS = ['inherit', 'begin', 'commit', 'purge', 'end'] as const;

export function writeSplitStep(to: ByteWriter, step: SplitStep): void {
  to.byte(KINDS.indexOf(step.kind));
  if (step.kind === 'inherit') {
    to.uint48(step.asOf)
      .blob(encodeSpanRow(step.next))
      .int64(step.safePoint)
      .int64(step.cutoverTs ?? 0n)
      .varint(step.rows.length);
    for (const { key, value } of step.rows) writeValue(to.blob(key), value);
    return;
  }
  to.uint16(step.child);
  if (step.kind === 'begin') writeSpan(writeSpan(to, step.kept), step.given);
  if (step.kind !== 'purge') return;
  to.varint(step.rows.length);
  for (const row of step.rows) to.blob(row);
}

export function readSplitStep(from: ByteReader): SplitStep {
  const index = from.byte();
  const kind = KINDS[index];
  if (kind === undefined) throw laterRelease('step of a split', index);
  switch (kind) {
    case 'inherit':
      return {
        kind,
        asOf: from.uint48(),
        next: decodeSpanRow(from.blob()),
        safePoint: from.int64(),
        cutoverTs: from.int64() || undefined,
        rows: Array.from({ length: from.varint() }, () => ({ key: from.blob(), value: readValue(from) })),
      };
    case 'begin':
      return { kind, child: from.uint16(), kept: readSpan(from), given: readSpan(from) };
    case 'commit':
    case 'end':
      return { kind, child: from.uint16() };
    case 'purge':
      return { kind, child: from.uint16(), rows: Array.from({ length: from.varint() }, () => from.blob()) };
  }
}
