import { slotOf } from '@synod/consistent-hashing';
import { ByteReader, SynodError, tooLarge } from '@synod/runtime';
import { ANY_VERSION, type TxnAttempt, type TxnHandle } from '@synod/two-phase-commit';
import { type ConditionalWrite, type Mutation, mutationBytes } from './rows/mutation';
import { expires, type Expiry, type Footprint, type ReadRange, type ReadVersion, type Write } from './rows/transaction';
import {
  collectionOf,
  decodeDependents,
  definitionKeyOf,
  isCountedKey,
  isDefinitionKey,
  isOrderedKey,
} from './rows/ordered-keys';
import { indexOfRepeatedKey } from './rows/repeated-key';

// Limits of the sharded store. A shard rejects larger requests. Clients and coordinators check the limits before they send a request, to
// report the mistake early.

/** Maximum size of a key, in bytes. The minimum is 1. */
export const KEY_BYTES_MAX = 1_024;
export const VALUE_BYTES_MAX = 1 << 20;
/** Maximum size of all keys and values in a transaction, in bytes. */
export const TRANSACTION_BYTES_MAX = 8 << 20;
/** Maximum number of keys and records in a transaction. One that is both read and written counts once, and index entries do not count. */
export const TRANSACTION_KEYS_MAX = 10_000;
/** Smallest size that a row of a transaction has in a budget. Tiny rows cost more memory and work than their bytes tell. */
export const ROW_BYTES_MIN = 64;
/** Maximum number of keys, records and index entries in a transaction. */
export const TRANSACTION_ROWS_MAX = TRANSACTION_BYTES_MAX / ROW_BYTES_MIN;
/** Maximum number of ranges in a commit. A client merges the surplus. */
export const TRANSACTION_RANGES_MAX = 100;
/** Maximum number of rows that one scan may request. */
export const SCAN_ROWS_MAX = 10_000;
/** Maximum number of gets or mutations in one request. */
export const BATCH_OPERATIONS_MAX = 1_024;
/** Maximum size of the keys and values of a conditional write, in bytes. */
export const CONDITIONAL_BYTES_MAX = 2 << 20;
/** Maximum time to live of a key: 100 years. */
export const TTL_MS_MAX = 36_525 * 86_400_000;
/** Time after its deadline for which a list may show a key, and for which a transaction that began earlier may rely on the key. */
export const EXPIRED_VISIBLE_MS = 1_000;

const TXN_ID = /^[0-9a-f]{32}$/;
/** Highest shard number. In the store, a shard number has two bytes. */
const SHARD_MAX = 0xffff;
const ATTEMPT_MAX = 0xffff_ffff;
export const TIMESTAMP_MAX = 0x7fff_ffff_ffff_ffffn;

/** Checks the size of a key. @throws {SynodError} `invalid-argument`; the message contains the name of the field */
export function checkKey(key: Uint8Array, field: string): void {
  if (key.length === 0) throw invalid(`${field} is empty: keys are 1 to ${KEY_BYTES_MAX} bytes`);
  if (key.length > KEY_BYTES_MAX) throw invalid(`${field} has ${key.length} bytes: keys are 1 to ${KEY_BYTES_MAX}`);
}

export function checkValue(value: Uint8Array, field: string): void {
  if (value.length <= VALUE_BYTES_MAX) return;
  throw invalid(`${field} has ${value.length} bytes: values are at most ${VALUE_BYTES_MAX}`);
}

export function checkTimestamp(ts: bigint, field: string): void {
  if (ts < 0n || ts > TIMESTAMP_MAX) throw invalid(`${field} is ${ts}: not a timestamp`);
}

/** Checks that a number is an integer that JavaScript represents exactly. */
export function checkInteger(number: number, field: string): void {
  if (Number.isSafeInteger(number)) return;
  throw invalid(`${field} is ${number}: it must be an integer within ±${Number.MAX_SAFE_INTEGER}`);
}

/** Checks a time to live. Undefined is valid, and means that the key does not expire. */
export function checkTtl(ttlMs: number | undefined, field: string): void {
  if (ttlMs === undefined || (Number.isInteger(ttlMs) && ttlMs >= 1 && ttlMs <= TTL_MS_MAX)) return;
  throw invalid(`${field} is ${ttlMs}: it must be an integer from 1 to ${TTL_MS_MAX} (100 years)`);
}

/** @param field name of the message that holds the expiry */
export function checkExpiry({ ttlMs, deadline }: Expiry, field: string): void {
  checkTtl(ttlMs, `${field}.ttl_ms`);
  if (deadline === undefined) return;
  if (ttlMs !== undefined) throw invalid(`${field} has both a time to live and a deadline`);
  checkDeadline(deadline, `${field}.deadline`);
}

function checkDeadline(deadline: bigint, field: string): void {
  if (deadline < 1n || deadline >= TIMESTAMP_MAX) throw invalid(`${field} is ${deadline}: not a timestamp`);
}

/** Checks the number of operations in a batch. */
export function checkBatchLength({ length }: readonly unknown[], field: string): void {
  if (length >= 1 && length <= BATCH_OPERATIONS_MAX) return;
  throw invalid(`${field} has ${length} entries: a batch has 1 to ${BATCH_OPERATIONS_MAX}`);
}

/**
 * Checks the keys, values and total size of a batch of mutations.
 * @returns the total size in bytes
 * @throws {SynodError} `invalid-argument`; the message contains the name of the field
 */
export function checkMutations(mutations: readonly Mutation[]): number {
  checkBatchLength(mutations, 'mutations');
  let bytes = 0;
  mutations.forEach((mutation, index) => {
    try {
      checkMutation(mutation);
    } catch (error) {
      throw new SynodError(
        'invalid-argument',
        `mutations[${index}].${(error as SynodError).message}`,
        (error as SynodError).details,
      );
    }
    bytes += mutationBytes(mutation);
  });
  if (bytes > TRANSACTION_BYTES_MAX)
    throw invalid(`mutations have ${bytes} bytes: a batch has at most ${TRANSACTION_BYTES_MAX}`);
  return bytes;
}

/** Name of the protobuf field that holds a mutation's value. */
const VALUE_FIELDS = { put: 'put', append: 'append', 'compare-and-set': 'compare_and_set.value' } as const;

function checkMutation(mutation: Mutation): void {
  if (mutation.kind === 'conditional') return checkConditional(mutation, 'conditional');
  checkKey(mutation.key, 'key');
  checkHashedKey(mutation.key, 'key');
  checkTtl(mutation.ttlMs, 'ttl_ms');
  if (mutation.deadline !== undefined) {
    if (mutation.ttlMs !== undefined) throw invalid('deadline cannot be combined with ttl_ms');
    checkDeadline(mutation.deadline, 'deadline');
  }
  if (mutation.kind === 'renew' || mutation.kind === 'delete-if-exists') return;
  if (mutation.kind === 'increment') return checkInteger(mutation.by, 'increment');
  if (mutation.value !== undefined) checkValue(mutation.value, VALUE_FIELDS[mutation.kind]);
  if (mutation.kind === 'compare-and-set' && mutation.expected !== undefined)
    checkValue(mutation.expected, 'compare_and_set.expected');
}

/** Checks that a key may be written by itself, which is not so for the rows of collections. */
export function checkHashedKey(key: Buffer, field: string): void {
  if (isOrderedKey(key)) throw reservedKey(key, field);
}

/** @throws {SynodError} `invalid-argument`; the message contains the name of the field */
export function checkConditional(mutation: ConditionalWrite, field: string): void {
  const { key, checks, writes } = mutation;
  checkKey(key, `${field}.key`);
  if (writes.length === 0) throw invalid(`${field}.writes is empty`);
  const [count, bytes] = [Math.max(checks.length, writes.length), mutationBytes(mutation)];
  if (count > TRANSACTION_KEYS_MAX) throw invalid(`${field} names ${count} keys: at most ${TRANSACTION_KEYS_MAX}`);
  if (bytes > CONDITIONAL_BYTES_MAX) throw invalid(`${field} has ${bytes} bytes: at most ${CONDITIONAL_BYTES_MAX}`);
  const prefix = definitionKeyOf(key);
  const slot = isOrderedKey(key) ? undefined : slotOf(key);
  const isInside = (item: { readonly key: Buffer }): boolean =>
    prefix === undefined ? !isOrderedKey(item.key) && slotOf(item.key) === slot : startsWith(item.key, prefix);
  // A record may depend on the existence of its parent in another collection.
  const isParent = (check: ReadVersion): boolean =>
    prefix !== undefined && check.version === ANY_VERSION && isOrderedKey(check.key);
  if (!checks.every((check) => isInside(check) || isParent(check)) || !writes.every(isInside))
    throw invalid(`${field} needs keys of one collection, or with one hash tag`);
  const [keyField, versionField] = [`${field}.checks.key`, `${field}.checks.version`];
  for (const check of checks) {
    checkKey(check.key, keyField);
    checkTimestamp(check.version, versionField);
  }
  const [writesField, valueField] = [`${field}.writes`, `${field}.writes.value`];
  checkDistinctKeys(writes, writesField);
  for (const write of writes) {
    if (write.by !== undefined) throw invalid(`${field}.writes has an increment, which needs a transaction`);
    if (write.value !== undefined) checkValue(write.value, valueField);
    if (expires(write)) checkExpiry(write, writesField);
  }
  checkOrderedWrites(checks, writes, writesField);
}

/** Enforces the invariants `writers-know-the-definition` and `dependents-expire-together`. */
function checkOrderedWrites(reads: readonly ReadVersion[], writes: readonly Write[], field: string): void {
  let known: Buffer | undefined;
  let definitions: Set<string> | undefined;
  for (let index = 0; index < writes.length; index++) {
    const write = writes[index] as Write;
    if (known === undefined || !startsWith(write.key, known)) {
      if (!isOrderedKey(write.key)) continue;
      const definition = definitionKeyOf(write.key);
      // The definition is mostly the first read.
      const isRead =
        definition !== undefined &&
        (reads[0]?.key.equals(definition) === true ||
          (definitions ??= definitionsIn(reads)).has(definition.toString('latin1')));
      if (!isRead) throw reservedKey(write.key, `${field}[${index}].key`);
      known = definition;
    }
    if (expires(write) && dependentsOf(write) === undefined)
      throw invalid(
        `${field}[${index}] expires in a collection, so its value must begin with a list of its dependents`,
      );
  }
}

function definitionsIn(reads: readonly ReadVersion[]): Set<string> {
  const definitions = new Set<string>();
  for (const { key } of reads) if (isDefinitionKey(key)) definitions.add(key.toString('latin1'));
  return definitions;
}

/** Returns the keys that expire with a row of a collection; undefined if its value does not begin with a list of valid keys. */
export function dependentsOf({ key, value }: Pick<Write, 'key' | 'value'>): Buffer[] | undefined {
  if (value === undefined) return undefined;
  try {
    if (new ByteReader(value, 'list of dependents').varint() > TRANSACTION_KEYS_MAX) return undefined;
    const { keys } = decodeDependents(key, value);
    return keys.every(({ length }) => length <= KEY_BYTES_MAX) ? keys : undefined;
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

function startsWith(key: Buffer, prefix: Buffer): boolean {
  for (let at = 0; at < prefix.length; at++) if (key[at] !== prefix[at]) return false;
  return true;
}

function reservedKey(key: Buffer, field: string): SynodError {
  const name = collectionOf(key);
  const owner = name === undefined ? 'collections' : `the collection ${JSON.stringify(name)}`;
  return new SynodError(
    'invalid-argument',
    `${field} is reserved for ${owner}: write through synod.collection(), which keeps the indexes exact`,
    { reason: 'reserved-key', ...(name !== undefined && { collection: name }) },
  );
}

export function checkHandle({ id, anchor }: TxnHandle): void {
  if (!TXN_ID.test(id)) throw invalid('txn.id is not 32 lower-case hex digits');
  if (!Number.isInteger(anchor) || anchor < 0 || anchor > SHARD_MAX)
    throw invalid(`txn.anchor is ${anchor}: not a shard`);
}

export function checkAttemptNumber(attempt: number, field: string): void {
  if (!Number.isInteger(attempt) || attempt < 1 || attempt > ATTEMPT_MAX) {
    throw invalid(`${field} is ${attempt}: attempts count from 1`);
  }
}

/**
 * Checks the ids, keys and values of a transaction.
 * @returns the size that it takes of a budget, in bytes
 * @throws {SynodError} `invalid-argument`; the message contains the name of the field
 */
export function checkTransaction(transaction: Footprint & { readonly attempt: TxnAttempt }): number {
  const { attempt, reads, ranges, writes } = transaction;
  checkHandle(attempt.txn);
  checkAttemptNumber(attempt.attempt, 'attempt.attempt');
  checkTimestamp(attempt.priority, 'attempt.priority');
  const rowCount = checkRowCount(transaction);
  checkRanges(ranges);
  checkDistinctKeys(reads, 'reads');
  checkDistinctKeys(writes, 'writes');
  checkOrderedWrites(reads, writes, 'writes');
  reads.forEach(({ version }, index) => checkTimestamp(version, `reads[${index}].version`));
  let bytes = 0;
  for (const { key } of reads) bytes += key.length;
  for (const [index, write] of writes.entries()) {
    const { key, value, by } = write;
    checkExpiry(write, `writes[${index}]`);
    if (by !== undefined) checkInteger(by, `writes[${index}].increment.by`);
    if (value !== undefined) checkValue(value, `writes[${index}].value`);
    bytes += key.length + (value?.length ?? 0);
  }
  if (bytes > TRANSACTION_BYTES_MAX) {
    throw tooLarge(`reads and writes have ${bytes} bytes: a transaction has at most ${TRANSACTION_BYTES_MAX}`);
  }
  return Math.max(bytes, rowCount * ROW_BYTES_MIN);
}

/** Reports whether a transaction fits only because index entries are no keys, which needs the store feature `uncounted-entries`. */
export function hasSurplusRows(footprint: Footprint): boolean {
  const { reads, writes } = footprint;
  return reads.length + writes.length > TRANSACTION_KEYS_MAX && rowsOf(footprint).length > TRANSACTION_KEYS_MAX;
}

/** Returns the error for a transaction with `count` rows, which is more than `TRANSACTION_ROWS_MAX`. */
export function tooManyRows(count: number): SynodError {
  const limit = `at most ${TRANSACTION_BYTES_MAX} bytes, and each takes ${ROW_BYTES_MIN} or more`;
  return tooLarge(`the transaction has ${count} keys and index entries: ${limit}; change fewer records at once`);
}

/** Returns the number of rows of a large transaction, and 0 for a small one, whose bytes tell enough. */
function checkRowCount(footprint: Footprint): number {
  const { reads, writes } = footprint;
  if (reads.length + writes.length <= TRANSACTION_KEYS_MAX) return 0;
  const longer = Math.max(reads.length, writes.length);
  if (longer > TRANSACTION_ROWS_MAX) throw tooManyRows(longer);
  const rows = rowsOf(footprint);
  const keyCount = rows.filter(isCountedKey).length;
  if (keyCount > TRANSACTION_KEYS_MAX)
    throw tooLarge(`reads and writes name ${keyCount} keys: a transaction has at most ${TRANSACTION_KEYS_MAX}`);
  if (rows.length > TRANSACTION_ROWS_MAX) throw tooManyRows(rows.length);
  return rows.length;
}

/** Returns the keys of all reads and writes. A key that is both read and written appears once. */
function rowsOf({ reads, writes }: Footprint): Buffer[] {
  const read = new Set(reads.map(({ key }) => key.toString('latin1')));
  return [...reads, ...writes.filter(({ key }) => !read.has(key.toString('latin1')))].map(({ key }) => key);
}

function checkRanges(ranges: readonly ReadRange[]): void {
  if (ranges.length > TRANSACTION_RANGES_MAX) {
    const rule = `a commit has at most ${TRANSACTION_RANGES_MAX}, and ranges merge only within one collection, queue or readable prefix`;
    throw tooLarge(
      `the transaction has ${ranges.length} separate ranges: ${rule}; read by key, or use several transactions`,
    );
  }
  // The bound right after the longest key has one more byte than that key.
  const bytesMax = KEY_BYTES_MAX + 1;
  for (const [index, range] of ranges.entries()) {
    checkTimestamp(range.readTs, `ranges[${index}].readTs`);
    for (const bound of ['start', 'end'] as const) {
      const { length } = range[bound];
      if (length < 1 || length > bytesMax)
        throw invalid(`ranges[${index}].${bound} has ${length} bytes: 1 to ${bytesMax}`);
    }
  }
}

function checkDistinctKeys(items: readonly { readonly key: Buffer }[], field: string): void {
  for (let index = 0; index < items.length; index++) {
    const { key } = items[index] as Write;
    if (key.length === 0 || key.length > KEY_BYTES_MAX) checkKey(key, `${field}[${index}].key`);
  }
  const repeated = indexOfRepeatedKey(items);
  if (repeated >= 0) throw invalid(`${field}[${repeated}].key occurs twice`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
