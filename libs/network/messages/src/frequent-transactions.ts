import type { ErrorResponse, Numbered } from '@synod/runtime';
import type { Decision, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { CoordinatorRequest, CoordinatorResponse } from './coordinator';
import {
  type DirectCoding,
  readMessages,
  readRepeated,
  readRequests,
  writeMessages,
  writeRequests,
} from './direct-codec';
import type { Footprint, ReadVersion, Write } from './transaction';
import type { WireReader } from './wire-reader';
import type { WireWriter } from './wire-writer';

// Commits that read, put and delete keys. The field numbers come from storage.proto and txn.proto in protos/synod.

type Response = Numbered<CoordinatorResponse | ErrorResponse>;

/** Field numbers in the coordinator's `Request.body` and `Response.body`. */
const COMMIT = 3;
const OUTCOME = 3;
/** Values of `TxnRecord.State`. */
const COMMITTED = 2;
const ABORTED = 3;

export const FREQUENT_COMMITS: DirectCoding<Numbered<CoordinatorRequest>> = {
  covers: ({ body, traceparent }) => traceparent === undefined && body.kind === 'commit' && isPlain(body),
  write: (writer, batch) => writeRequests(writer, batch, writeCommit),
  read: (reader) => readRequests(reader, readCommit),
};

export const FREQUENT_OUTCOMES: DirectCoding<Response> = {
  covers: ({ body }) => body.kind === 'outcome' && !body.conflict && body.reason === '' && body.key === undefined,
  write: (writer, batch) => writeMessages(writer, batch, writeOutcome),
  read: (reader) => readMessages(reader, readOutcome),
};

/** Reports whether `writeWork` knows every field of a footprint. */
export function isPlain({ ranges, writes }: Footprint): boolean {
  return ranges.length === 0 && writes.every(isPlainWrite);
}

function isPlainWrite(write: Write): boolean {
  // A loop instead of a list of names, so that a later field is never dropped.
  for (const field in write)
    if (field !== 'key' && field !== 'value' && write[field as keyof Write] !== undefined) return false;
  return true;
}

/** Writes an attempt, its reads and its writes, as the three fields from `first` on. */
export function writeWork(writer: WireWriter, first: number, work: Footprint & { readonly attempt: TxnAttempt }): void {
  const { txn, attempt, priority } = work.attempt;
  writeHandle(writer.delimited(first).fork(), 1, txn);
  writer
    .number(2, attempt >>> 0)
    .bigint(3, priority)
    .ldelim();
  for (const { key, version } of work.reads)
    writer
      .delimited(first + 1)
      .fork()
      .delimited(1)
      .bytes(key)
      .bigint(2, version)
      .ldelim();
  for (const { key, value } of work.writes) {
    writer
      .delimited(first + 2)
      .fork()
      .delimited(1)
      .bytes(key);
    if (value !== undefined) writer.delimited(2).bytes(value);
    writer.ldelim();
  }
}

export function readAttempt(reader: WireReader, field: number): TxnAttempt | undefined {
  const from = reader.delimited(field);
  const txn = from && readHandle(from, 1);
  if (from === undefined || txn === undefined) return undefined;
  const attempt = { txn, attempt: from.number(2) >>> 0, priority: from.bigint(3) };
  return from.isAtEnd ? attempt : undefined;
}

export function readVersion(from: WireReader): ReadVersion | undefined {
  const key = from.view(1);
  return key && { key, version: from.bigint(2) };
}

export function readWrite(from: WireReader): Write | undefined {
  const key = from.view(1);
  return key && { key, value: from.view(2) };
}

export function writeHandle(writer: WireWriter, field: number, { id, anchor }: TxnHandle): void {
  writer
    .delimited(field)
    .fork()
    .delimited(1)
    .string(id)
    .number(2, anchor >>> 0)
    .ldelim();
}

export function readHandle(reader: WireReader, field: number): TxnHandle | undefined {
  const from = reader.delimited(field);
  const id = from?.text(1);
  if (from === undefined || id === undefined) return undefined;
  const anchor = from.number(2) >>> 0;
  return from.isAtEnd ? { id, anchor } : undefined;
}

export function writeDecision(writer: WireWriter, field: number, decision: Decision): void {
  writer.delimited(field).fork();
  writer.number(1, decision.state === 'committed' ? COMMITTED : ABORTED).number(2, decision.attempt >>> 0);
  if (decision.state === 'committed') writer.bigint(3, decision.commitTs);
  writer.ldelim();
}

/** Reads the fields of a `TxnRecord`. Returns undefined unless the record is a decision. */
export function readDecision(from: WireReader | undefined): Decision | undefined {
  if (from === undefined) return undefined;
  const state = from.number(1);
  const attempt = from.number(2) >>> 0;
  const commitTs = from.bigint(3);
  if (!from.isAtEnd) return undefined;
  if (state === COMMITTED) return { state: 'committed', attempt, commitTs };
  return state === ABORTED ? { state: 'aborted', attempt } : undefined;
}

function writeCommit(writer: WireWriter, body: CoordinatorRequest): void {
  if (body.kind !== 'commit') return;
  writeWork(writer.delimited(COMMIT).fork(), 1, body);
  writer.ldelim();
}

function readCommit(from: WireReader, field: number): CoordinatorRequest | undefined {
  if (field !== COMMIT) return undefined;
  const attempt = readAttempt(from, 1);
  const reads = readRepeated(from, 2, readVersion);
  const writes = readRepeated(from, 3, readWrite);
  return attempt && reads && writes && { kind: 'commit', attempt, reads, ranges: [], writes };
}

function writeOutcome(writer: WireWriter, { id, body }: Response): void {
  if (body.kind !== 'outcome') return;
  writeDecision(
    writer
      .number(1, id >>> 0)
      .delimited(OUTCOME)
      .fork(),
    1,
    body.outcome,
  );
  writer.ldelim();
}

function readOutcome(reader: WireReader): Response | undefined {
  const id = reader.number(1) >>> 0;
  const from = reader.delimited(OUTCOME);
  const outcome = readDecision(from?.delimited(1));
  return outcome && from?.isAtEnd ? { id, body: { kind: 'outcome', outcome, conflict: false, reason: '' } } : undefined;
}
