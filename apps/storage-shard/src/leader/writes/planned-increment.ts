// Every increment is logged as a conditional write, also one that changes nothing. The session stores only the position of the first check
// that failed, so the checks of all three kinds of write have one order:
//
//              definition       record               later checks
//   sum        as planned       as planned           unique entries are free
//   refusal    as planned       as planned           never passes
//   hand-back  never passes
//
// A leader that has not planned the write can therefore answer a repeat from the stored result alone.
import { type ConditionalWrite, type IncrementResult, type MutationResult, TIMESTAMP_MAX } from '@synod/messages';
import type { Layout } from '@synod/records';
import type { Timestamp } from '@synod/two-phase-commit';

/** Version that no row has, so a check of it never passes. */
export const NO_VERSION = TIMESTAMP_MAX;

/** Positions among the checks of a write. `mutationOf` uses the same order, and stored results depend on it. */
const DEFINITION_CHECK = 0;
const RECORD_CHECK = 1;

/** State of a record that is stored, or that an increment in flight will leave. */
export interface RecordState {
  readonly value: Buffer;
  readonly deadline: Timestamp | undefined;
  /** `NO_VERSION` until the increment has its timestamp. */
  version: Timestamp;
  /** Identity of the stored state that this one derives from. If one sum fails, so do all later sums with the same origin. */
  readonly origin: symbol;
}

/** Increment with the conditional write that stands for it in the log. `before` is the state of the record that the write assumes. */
export type PlannedIncrement =
  /** The leader has computed the new record. */
  | {
      readonly kind: 'sum';
      readonly write: ConditionalWrite;
      readonly before: RecordState;
      readonly after: RecordState;
    }
  /** The record is missing, or does not match the condition. */
  | { readonly kind: 'refusal'; readonly write: ConditionalWrite; readonly before: RecordState | undefined }
  /** The leader cannot compute the increment, so the client must run it as an update. */
  | { readonly kind: 'hand-back'; readonly write: ConditionalWrite; readonly before?: undefined };

/** Outcome of a planned increment at apply. Only `written` has had an effect. */
type Applied =
  | 'written'
  /** A transaction holds or claims one of the keys. */
  | 'locked'
  /** The write was a hand-back, or the definition of the collection has changed. */
  | 'handed-back'
  /** Another write has changed the record since the plan. */
  | 'record-changed'
  /** The record was as planned, but the write was a refusal, or a unique entry is taken. */
  | 'refused';

/** Record that an increment changes. */
interface Target {
  readonly key: Buffer;
  readonly layout: Layout;
  readonly definitionVersion: Timestamp;
}

/** Returns a write that confirms the state of the record, and then fails. */
export function refusal({ key, layout, definitionVersion }: Target, before: RecordState | undefined): PlannedIncrement {
  const checks = [
    { key: layout.prefix, version: definitionVersion },
    { key, version: before?.version ?? 0n },
    { key, version: NO_VERSION },
  ];
  return { kind: 'refusal', write: { kind: 'conditional', key, checks, writes: [] }, before };
}

/** Returns a write that fails at its first check. Every shard that has a part of the collection can log it. */
export function handBack({ key, layout }: Target): PlannedIncrement {
  const checks = [{ key: layout.prefix, version: NO_VERSION }];
  return { kind: 'hand-back', write: { kind: 'conditional', key, checks, writes: [] } };
}

/** Returns the write for the log, and gives its version to the increments that build on it. */
export function stamped(planned: PlannedIncrement, version: Timestamp): ConditionalWrite {
  const { write, before } = planned;
  if (planned.kind === 'sum') planned.after.version = version;
  if (before === undefined) return write;
  return { ...write, checks: write.checks.with(RECORD_CHECK, { key: write.key, version: before.version }) };
}

/**
 * Returns the answer to an increment.
 * @param planned undefined if the result is that of another copy of the batch
 */
export function resultOf(
  stored: MutationResult,
  ts: Timestamp,
  planned: PlannedIncrement | undefined,
): IncrementResult {
  switch (appliedOf(stored)) {
    case 'written':
      return { outcome: 'written', value: planned?.kind === 'sum' ? planned.after.value : undefined };
    case 'locked':
    case 'record-changed':
      return { outcome: 'retry', value: undefined };
    case 'handed-back':
      return { outcome: 'declined', value: undefined };
    case 'refused':
      return { outcome: 'declined', value: valueAt(ts, planned?.before) };
  }
}

function appliedOf({ outcome, number: failedCheck }: MutationResult): Applied {
  if (outcome === 'written' || outcome === 'locked') return outcome;
  if (failedCheck === DEFINITION_CHECK) return 'handed-back';
  return failedCheck === RECORD_CHECK ? 'record-changed' : 'refused';
}

/** Returns the value of a record, unless the record has expired by `ts`. */
function valueAt(ts: Timestamp, record: RecordState | undefined): Buffer | undefined {
  return (record?.deadline ?? TIMESTAMP_MAX) > ts ? record?.value : undefined;
}
