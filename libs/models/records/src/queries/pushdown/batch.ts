// Messages between the node that walks an index and a node that holds some of the listed records.
import type { Row } from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import { type ByteRange, type Layout, RECORDS } from '../../layout';
import { QueryError } from '../../field-error';
import type { Verdict } from '../verdicts';
import { parseStored, stringifyRecord } from '../../record-json';
import { keyOfPlace } from '../../step-view';
import type { Subtotal } from '../../totals/totals';

/** Record that a holder must examine. */
export interface Item {
  readonly place: ByteRange;
  readonly shard: number;
  readonly sourceNumber: number;
  /** Verdict of the record's entry, or `sample` for a record that the walk wants whole in any case. */
  readonly verdict: Exclude<Verdict, 'repeats'> | 'sample';
}

export interface Batch {
  readonly items: readonly Item[];
  /** As in `RecordTest`. */
  readonly needsRecords: boolean;
  /** Number of matches after which the holder stops. */
  readonly wanted: number;
}

const VERDICTS: readonly Item['verdict'][] = ['matches', 'untested', 'unsure', 'sample'];
/**
 * A match is `counted` if it needs no row, and else `reduced` to the fields of the result. The walk examines a `whole` record itself. A
 * record that counts in an earlier source is `hidden` too.
 */
const OUTCOMES = ['missing', 'hidden', 'excluded', 'fails', 'counted', 'reduced', 'whole'] as const;
/** Number of records in a batch. */
export const ITEMS_MAX = 2_000;

/** Result for one record. */
export class Finding {
  constructor(
    readonly outcome: (typeof OUTCOMES)[number],
    /** Size of the stored record. */
    readonly size: number,
    /** Present for `reduced` and `whole`. */
    readonly row: Row | undefined,
  ) {}
}

export interface Report {
  /** Findings for the first items. A holder may stop anywhere; its subtotals are then of no use. */
  readonly findings: readonly Finding[];
  readonly subtotals: readonly Subtotal[];
  /** Approximate size of the subtotals, and of the rows that the walk may add to them. */
  readonly totalsBytes: number;
}

export const NO_FINDINGS: Report = { findings: [], subtotals: [], totalsBytes: 0 };

export function encodeBatch({ items, needsRecords, wanted }: Batch): Buffer {
  const to = new ByteWriter().byte(Number(needsRecords)).varint(Math.min(wanted, ITEMS_MAX));
  for (const { place, shard, sourceNumber, verdict } of items) {
    const { bytes, start, end } = place;
    to.varint(shard)
      .varint(sourceNumber * VERDICTS.length + VERDICTS.indexOf(verdict))
      .varint(end - start);
    // A view of so few bytes costs more than this loop.
    for (let at = start; at < end; at++) to.byte(bytes[at] as number);
  }
  return to.finish();
}

/** @throws {SynodError} `invalid-argument` */
export function decodeBatch(bytes: Buffer, sourceCount: number): Batch {
  const from = new ByteReader(bytes, 'batch of a query');
  const items: Item[] = [];
  try {
    const needsRecords = from.byte() === 1;
    const wanted = from.varint();
    while (!from.isAtEnd && items.length < ITEMS_MAX) {
      const shard = from.varint();
      const role = from.varint();
      const length = from.varint();
      const start = from.advance(length);
      const sourceNumber = Math.floor(role / VERDICTS.length);
      if (sourceNumber >= sourceCount || length === 0 || bytes[start] !== RECORDS.charCodeAt(0))
        throw new RangeError('an item names no record');
      const verdict = VERDICTS[role % VERDICTS.length] as Item['verdict'];
      items.push({ place: { bytes, start, end: start + length }, shard, sourceNumber, verdict });
    }
    from.end();
    return { items, needsRecords, wanted };
  } catch {
    // A malformed request is no sign of corrupt data.
    throw new QueryError('the batch of the query is malformed or too large');
  }
}

export function encodeReport({ findings, subtotals, totalsBytes }: Report): Buffer {
  const text = subtotals.length === 0 ? '' : stringifyRecord({ subtotals });
  const to = new ByteWriter().blob(Buffer.from(text)).varint(totalsBytes);
  for (const { outcome, size, row } of findings) {
    to.varint(size * OUTCOMES.length + OUTCOMES.indexOf(outcome));
    if (row !== undefined)
      to.blob(row.value)
        .int64(row.version)
        .int64(row.deadline ?? 0n);
  }
  return to.finish();
}

export function decodeReport(layout: Layout, items: readonly Item[], bytes: Buffer): Report {
  const from = new ByteReader(bytes, 'report on a batch');
  const text = from.blob().toString();
  const totalsBytes = from.varint();
  const findings: Finding[] = [];
  for (const { place } of items) {
    if (from.isAtEnd) break;
    const code = from.varint();
    const outcome = OUTCOMES[code % OUTCOMES.length] as Finding['outcome'];
    const hasRow = outcome === 'reduced' || outcome === 'whole';
    const row = hasRow ? readRow(from, keyOfPlace(layout, place)) : undefined;
    findings.push(new Finding(outcome, Math.floor(code / OUTCOMES.length), row));
  }
  from.end();
  return { findings, subtotals: text === '' ? [] : (parseStored(text)['subtotals'] as Subtotal[]), totalsBytes };
}

function readRow(from: ByteReader, key: Buffer): Row {
  return { key, value: from.blob(), version: from.int64(), deadline: from.int64() || undefined };
}
