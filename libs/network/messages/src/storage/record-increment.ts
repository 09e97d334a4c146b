import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { storageV1 } from '../gen/types';
import { checkBatchLength, checkKey, checkTimestamp } from '../limits';
import type { MutationBatch } from '../rows/mutation';
import { required } from '../protobuf/required';

/** Addition to fields of one record, which the leader of its shard computes. */
export interface RecordIncrement {
  readonly key: Buffer;
  /** Version of the collection's definition that the sender knows. */
  readonly definitionVersion: Timestamp;
  /** JSON object with the amount for each field. */
  readonly amounts: string;
  /** JSON of the condition that the record must match. */
  readonly condition: string;
}

/** Increments for one shard. They use the sessions of mutations. */
export interface IncrementBatch extends Omit<MutationBatch, 'mutations'> {
  readonly increments: readonly RecordIncrement[];
}

const OUTCOMES = ['written', 'retry', 'declined'] as const;
/** Name of each outcome on the wire. Released programs know `retry` as `locked`. */
const WIRE_NAMES = { written: 'written', retry: 'locked', declined: 'declined' } as const;

export interface IncrementResult {
  /**
   * After `retry`, the sender repeats the increment: a key was locked, or another write came first. After `declined`, it runs an update.
   * Neither has had an effect.
   */
  readonly outcome: (typeof OUTCOMES)[number];
  /** Row of the record at the increment's timestamp, if the leader knows it. */
  readonly value: Buffer | undefined;
}

export const AMOUNTS_BYTES_MAX = 16 << 10;
const BATCH_BYTES_MAX = 2 << 20;

export function incrementBytes({ key, amounts, condition }: RecordIncrement): number {
  return key.length + Buffer.byteLength(amounts) + Buffer.byteLength(condition);
}

/**
 * Checks the sizes of a batch, and returns its bytes.
 * @throws {SynodError} `invalid-argument`
 */
export function checkIncrements(increments: readonly RecordIncrement[]): number {
  checkBatchLength(increments, 'increments');
  let bytes = 0;
  for (const increment of increments) {
    checkKey(increment.key, 'increments.key');
    checkTimestamp(increment.definitionVersion, 'increments.definition_version');
    if (increment.amounts.length > AMOUNTS_BYTES_MAX)
      throw new SynodError('invalid-argument', `increments.amounts has over ${AMOUNTS_BYTES_MAX} bytes`);
    bytes += incrementBytes(increment);
  }
  if (bytes <= BATCH_BYTES_MAX) return bytes;
  throw new SynodError('invalid-argument', `increments have ${bytes} bytes: a batch has at most ${BATCH_BYTES_MAX}`);
}

export function incrementResultToWire({ outcome, value }: IncrementResult): storageV1.RecordIncrementResult {
  return value === undefined ? { outcome: WIRE_NAMES[outcome] } : { outcome: WIRE_NAMES[outcome], value };
}

export function incrementResultFromWire({ outcome, value }: storageV1.RecordIncrementResult__Output): IncrementResult {
  return {
    outcome: required(
      OUTCOMES.find((known) => WIRE_NAMES[known] === outcome),
      'outcome',
    ),
    value,
  };
}
