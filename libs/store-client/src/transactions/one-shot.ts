import {
  checkExpiry,
  checkInteger,
  type Expiry,
  checkKey,
  checkValue,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
} from '@synod/messages';
import type { Bytes } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { FutureTimes } from './future-times';
import type { Transaction, TransactionRow } from './transaction';

export type Condition =
  | { readonly key: Bytes; readonly equals: Bytes }
  | { readonly key: Bytes; readonly exists: boolean }
  | { readonly key: Bytes; readonly version: Timestamp };

export type Operation =
  | { readonly get: Bytes; readonly lock?: boolean | undefined }
  | ({ readonly put: Bytes; readonly value: Bytes } & Expiry)
  | { readonly delete: Bytes }
  | { readonly increment: Bytes; readonly by?: number | undefined; readonly ttlMs?: number | undefined };

/**
 * Transaction that is described as data, not as a function. It runs the operations in `then` if all conditions are true, and those in
 * `else` otherwise.
 */
export interface OneShot {
  readonly conditions?: readonly Condition[];
  readonly then?: readonly Operation[];
  readonly else?: readonly Operation[];
}

export interface OneShotResult {
  /** Whether all conditions were true. */
  readonly succeeded: boolean;
  /** One result for each `get` that ran, in order. */
  readonly gets: readonly (Partial<Omit<TransactionRow, 'key'>> & { readonly key: Bytes })[];
}

/** Number of operations that run together at first. */
const FIRST_STEP = 32;

/**
 * Converts a one-shot transaction into a transaction function.
 * @throws {SynodError} `invalid-argument` with the name of the invalid field. Both branches are validated, whichever one runs.
 */
export function oneShot(
  { conditions = [], then = [], else: otherwise = [] }: OneShot,
  futureTimes: Pick<FutureTimes, 'checkDeadline'>,
): (transaction: Transaction) => Promise<OneShotResult> {
  const count = conditions.length + Math.max(then.length, otherwise.length);
  if (count > TRANSACTION_KEYS_MAX)
    throw invalid(`conditions and operations are ${count}: at most ${TRANSACTION_KEYS_MAX}`);
  conditions.forEach((condition, index) => checkCondition(condition, `conditions[${index}]`));
  then.forEach((operation, index) => checkOperation(operation, `then[${index}]`));
  otherwise.forEach((operation, index) => checkOperation(operation, `else[${index}]`));
  return async (transaction) => {
    const rows = await Promise.all(conditions.map(({ key }) => transaction.getRow(key)));
    const succeeded = conditions.every((condition, index) => holds(condition, rows[index]));
    const operations = succeeded ? then : otherwise;
    const gets: OneShotResult['gets'][number][] = [];
    let bytes = 0;
    // The steps grow, so that few round trips are needed, and a result that is too large is refused before all of it is read.
    for (let start = 0, end = FIRST_STEP; start < operations.length; start = end, end *= 4) {
      const step = (await Promise.all(operations.slice(start, end).map((each) => run(transaction, each)))).flat();
      gets.push(...step);
      bytes += step.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      if (bytes > TRANSACTION_BYTES_MAX)
        throw invalid(`the gets return ${bytes} bytes or more: at most ${TRANSACTION_BYTES_MAX}`);
    }
    for (const each of operations) if ('put' in each) futureTimes.checkDeadline(each.deadline, transaction);
    return { succeeded, gets };
  };
}

function holds(condition: Condition, row: TransactionRow | undefined): boolean {
  if ('exists' in condition) return condition.exists === (row !== undefined);
  if ('version' in condition) return row?.version === condition.version;
  return row?.value.equals(Buffer.from(condition.equals)) === true;
}

async function run(transaction: Transaction, operation: Operation): Promise<OneShotResult['gets']> {
  if ('get' in operation) return [{ ...(await transaction.getRow(operation.get, operation)), key: operation.get }];
  if ('put' in operation) transaction.put(operation.put, operation.value, operation);
  else if ('increment' in operation) transaction.increment(operation.increment, operation.by ?? 1, operation.ttlMs);
  else transaction.delete(operation.delete);
  return [];
}

function checkCondition(condition: Condition, field: string): void {
  checkKey(Buffer.from(condition.key), `${field}.key`);
  if ('equals' in condition) checkValue(Buffer.from(condition.equals), `${field}.equals`);
  else if (!('exists' in condition || 'version' in condition))
    throw invalid(`${field} needs one of equals, exists and version`);
}

function checkOperation(operation: Operation, field: string): void {
  if ('get' in operation) return checkKey(Buffer.from(operation.get), `${field}.get`);
  if ('delete' in operation) return checkKey(Buffer.from(operation.delete), `${field}.delete`);
  checkExpiry(operation, field);
  if ('increment' in operation) {
    checkKey(Buffer.from(operation.increment), `${field}.increment`);
    return checkInteger(operation.by ?? 1, `${field}.by`);
  }
  if (!('put' in operation)) throw invalid(`${field} needs one of get, put, delete and increment`);
  checkKey(Buffer.from(operation.put), `${field}.put`);
  checkValue(Buffer.from(operation.value), `${field}.value`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
