// Charges for each kind of request. Each function gets the answer, or an error if the request has failed.
import type { Account } from '@synod/accounts';
import {
  incrementBytes,
  isDefinitionKey,
  type Mutation,
  type RequestOf,
  rowBounds,
  type StorageResponse,
  TRANSACTION_KEYS_MAX,
  type Write,
} from '@synod/messages';
import { type Bill, RATES } from './bill';
import type { Payer } from './payers';

/** Number of operations that are charged for one request. Only an invalid one has more. */
const OPERATIONS_MAX = TRANSACTION_KEYS_MAX;

const MUTATION_SHAPES: Readonly<Record<Mutation['kind'], string>> = {
  put: 'put',
  'compare-and-set': 'compare and set',
  increment: 'increment',
  append: 'append',
  renew: 'renew',
  'delete-if-exists': 'delete',
  conditional: 'write',
};

export function chargeGets(
  bill: Bill,
  request: RequestOf<'get' | 'get-recent' | 'read'>,
  answer: StorageResponse,
): void {
  const { keys } = request;
  const values = 'values' in answer ? answer.values : undefined;
  // The client sends the keys without an answer again.
  const count = values?.length ?? Math.min(keys.length, OPERATIONS_MAX);
  for (let at = 0; at < count; at++) {
    const key = keys[at] as Buffer;
    const found = values?.[at];
    // A transaction reads the definition of a collection along with its records.
    if (found === 'locked' || (count > 1 && request.kind === 'read' && isDefinitionKey(key))) continue;
    const account = bill.call(key, 'get', at, count);
    if (found === undefined) continue;
    account.rowsExamined++;
    account.cpuUs += RATES.readRow + (found.value?.length ?? 0) * RATES.readByte;
    if (found.value !== undefined) account.rowsReturned++;
  }
}

export function chargeMutations(bill: Bill, { mutations }: RequestOf<'mutate'>, answer: StorageResponse): void {
  const results = answer.kind === 'mutated' ? answer.results : undefined;
  const count = Math.min(mutations.length, results?.length ?? OPERATIONS_MAX);
  for (let at = 0; at < count; at++) {
    const mutation = mutations[at] as Mutation;
    const value = 'value' in mutation ? mutation.value : undefined;
    const shape = mutation.kind === 'put' && value === undefined ? 'delete' : MUTATION_SHAPES[mutation.kind];
    const account = bill.call(mutation.key, shape, at, count);
    const result = results?.[at];
    if (result === undefined) continue;
    if (result.outcome !== 'written') bill.write(account, 0, 0, count);
    else if (mutation.kind === 'conditional')
      bill.write(account, mutation.writes.length, bytesOf(mutation.writes), count);
    else bill.write(account, 1, mutation.key.length + (value?.length ?? 0), count);
    if (result.outcome === 'locked' || (result.outcome === 'mismatch' && hasLostRace(mutation, result.number)))
      bill.conflict(account);
  }
}

export function chargeIncrements(bill: Bill, { increments }: RequestOf<'increment'>, answer: StorageResponse): void {
  const results = answer.kind === 'incremented' ? answer.results : undefined;
  const count = Math.min(increments.length, results?.length ?? OPERATIONS_MAX);
  for (const [at, increment] of increments.slice(0, count).entries()) {
    const account = bill.call(increment.key, 'increment', at, count);
    const result = results?.[at];
    if (result?.outcome === 'written') bill.write(account, 1, result.value?.length ?? incrementBytes(increment), count);
    if (result?.outcome === 'retry') bill.conflict(account);
  }
}

/** Charges a shard's part of a commit as one call for each subject that it writes, or at which it conflicts. */
export function chargeVote(bill: Bill, vote: RequestOf<'prepare' | 'commit-one-phase'>, answer: StorageResponse): void {
  const payer = bill.payers[0] as Payer;
  const first = vote.writes[0]?.key ?? vote.reads[0]?.key ?? vote.ranges[0]?.start;
  if (first === undefined) return;
  if (answer.kind === 'conflict') return bill.conflict(bill.call(answer.key ?? first, 'commit', 0, 1));
  const isWritten = answer.kind === 'prepared' || (answer.kind === 'record' && answer.record.state === 'committed');
  const charged = [bill.call(first, 'commit', 0, 1)];
  if (!isWritten) return;
  for (const { key, value } of vote.writes) {
    const account = payer.accountOf(key, 'commit');
    // The first subject has paid for the request.
    if (!charged.includes(account)) charged.push(bill.call(key, 'commit', 0, Infinity));
    bill.write(account, 1, key.length + (value?.length ?? 0), vote.writes.length);
  }
}

export function chargeClaim(bill: Bill, { claims, attempt }: RequestOf<'claim'>, answer: StorageResponse): void {
  const contended = answer.kind === 'claimed' ? answer.contended : undefined;
  // A later attempt queues because of a conflict that is counted already, unless it has yielded without asking any shard.
  const cause = attempt === 1 ? contended : claims.find(({ yielded }) => yielded)?.key;
  const key = cause ?? contended ?? claims[0]?.key;
  if (key === undefined) return;
  const account = bill.call(key, 'lock', 0, 1);
  if (cause !== undefined) bill.conflict(account);
}

/** Charges a page of a list or a watch to the subject at which its range begins. */
export function chargePage(bill: Bill, start: Buffer, shape: string, rows: number): Account {
  const account = bill.call(start, shape, 0, 1);
  account.rowsExamined += rows;
  account.rowsReturned += rows;
  return account;
}

export function rowCountOf(answer: StorageResponse): number {
  if (answer.kind === 'packed') return rowBounds(answer.rows).length / 4;
  if (answer.kind === 'changes') return answer.changes.length;
  return answer.kind === 'listed' || answer.kind === 'scan' ? answer.rows.length : 0;
}

/** Reports whether a row has changed since the writer read it. An insert that finds its key taken has no conflict, but an answer. */
function hasLostRace(mutation: Mutation, failedCheck: number): boolean {
  if (mutation.kind === 'compare-and-set') return mutation.expected !== undefined;
  return mutation.kind === 'conditional' && (mutation.checks[failedCheck]?.version ?? 0n) !== 0n;
}

function bytesOf(writes: readonly Write[]): number {
  let bytes = 0;
  for (const { key, value } of writes) bytes += key.length + (value?.length ?? 0);
  return bytes;
}
