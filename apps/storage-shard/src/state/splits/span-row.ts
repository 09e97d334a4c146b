import type { Span } from '@synod/messages';
import { ByteReader, ByteWriter, FORMATS } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { keyBytes, keyText } from '../rows/key-text';
import { laterRelease, readShards, readValue, writeShards, writeValue } from '../rows/row-codec';

const PHASES = ['copying', 'committed', 'purging'] as const;

/** Unfinished split, as its parent stores it. */
export interface Split {
  readonly child: ShardId;
  /** Span of the child. The parent owns it only while `copying`. */
  readonly span: Span;
  readonly phase: (typeof PHASES)[number];
  /** Number of entries in the journal, each of which names a changed row of the child. */
  readonly journalCount: number;
}

/** Rows that a child has received from its parent. */
export interface Progress {
  /** Length of the parent's journal at the moment when the latest rows were read. */
  readonly asOf: number;
  /** Row at which the copy of all rows goes on; undefined once it is complete. */
  readonly nextRow: Buffer | undefined;
  /** Number of journal entries whose rows have arrived. */
  readonly journalCount: number;
}

/** Shard that owns a span. */
export interface Owner {
  readonly kind: 'owner';
  readonly span: Span;
  /** Shards that have taken a part of the span. Their number is the shard's epoch. */
  readonly children: readonly ShardId[];
  /** Parent of the shard, and the highest timestamp of the parent at the handover. */
  readonly origin: { readonly parent: ShardId; readonly ts: Timestamp } | undefined;
  readonly split: Split | undefined;
}

/** Contents of the row of kind 17. A root without the row has its first span, and a child without it has received nothing. */
export type SpanRow = Owner | ({ readonly kind: 'receiver' } & Progress);

export const NOTHING_RECEIVED: SpanRow = { kind: 'receiver', asOf: 0, nextRow: Buffer.alloc(0), journalCount: 0 };

export function encodeSpanRow(row: SpanRow): Buffer {
  const to = new ByteWriter().byte(FORMATS.spanRows).byte(Number(row.kind === 'owner'));
  if (row.kind === 'receiver') return writeValue(to.uint48(row.asOf), row.nextRow).uint48(row.journalCount).finish();
  const { span, children, origin, split } = row;
  writeShards(writeSpan(to, span), children);
  to.byte(Number(origin !== undefined));
  if (origin !== undefined) to.uint16(origin.parent).int64(origin.ts);
  if (split !== undefined)
    writeSpan(to.uint16(split.child), split.span).byte(PHASES.indexOf(split.phase)).uint48(split.journalCount);
  return to.finish();
}

export function decodeSpanRow(bytes: Uint8Array): SpanRow {
  const from = new ByteReader(bytes, 'span of a shard');
  const format = from.byte();
  if (format !== FORMATS.spanRows) throw laterRelease('span of a shard', format);
  const row: SpanRow =
    from.byte() === 0
      ? { kind: 'receiver', asOf: from.uint48(), nextRow: readValue(from), journalCount: from.uint48() }
      : {
          kind: 'owner',
          span: readSpan(from),
          children: readShards(from),
          origin: from.byte() === 0 ? undefined : { parent: from.uint16(), ts: from.int64() },
          split: from.isAtEnd ? undefined : readSplit(from),
        };
  from.end();
  return row;
}

export function writeSpan(to: ByteWriter, { start, end }: Span): ByteWriter {
  return to.blob(keyBytes(start)).blob(keyBytes(end));
}

export function readSpan(from: ByteReader): Span {
  return { start: keyText(from.blob()), end: keyText(from.blob()) };
}

function readSplit(from: ByteReader): Split {
  const [child, span, index] = [from.uint16(), readSpan(from), from.byte()];
  const phase = PHASES[index];
  if (phase === undefined) throw laterRelease('phase of a split', index);
  return { child, span, phase, journalCount: from.uint48() };
}
