import { type Guard, guardedService } from '@synod/access';
import { expiryFromWire, type KeyPrefix, Namespace, recordToWire, type txnV1 } from '@synod/messages';
import type { ServiceHandlers } from '@synod/rpc';
import { originOfCall, SynodError, UNLIMITED } from '@synod/runtime';
import {
  type BufferedTransaction,
  type Condition,
  formatHandle,
  oneShot,
  type Operation,
  type TransactionRow,
} from '@synod/store-client';
import type { CoordinatorNode } from './node';
import { authorizeOneShot } from './request-access';

/** Maximum time for all attempts of a one-shot transaction, even if the caller allows more time. */
const EXECUTE_US_MAX = 30_000_000;

/** Returns the coordinator's unary gRPC handlers, for simple clients such as grpcurl. Other clients use the streaming API. */
export function coordinatorService(
  { thin, transactions }: CoordinatorNode,
  guard: Guard,
): ServiceHandlers<'synod.txn.v1.TransactionCoordinator'> {
  return guardedService(guard, 'synod.txn.v1.TransactionCoordinator', {
    Execute: async (request, context, permit) => {
      const { remainingMs, signal, memory } = context;
      const { keys } = Namespace.ofCall(context);
      const transaction = {
        conditions: request.conditions.map((condition, index) => conditionFromWire(keys, condition, index)),
        then: operationsFromWire(keys, request.then, 'then'),
        else: operationsFromWire(keys, request.else, 'else'),
      };
      authorizeOneShot(transaction, permit);
      const run = oneShot(transaction, thin.futureTimes);
      const work = (tx: BufferedTransaction): ReturnType<typeof run> => {
        tx.admitBytes = (bytes) => memory?.reserveNow(bytes);
        return run(tx);
      };
      const timeoutUs = Math.min(remainingMs * 1_000, EXECUTE_US_MAX);
      const call = { ...UNLIMITED, signal, origin: originOfCall(context) };
      const at = BigInt(request.readTs);
      const { value: result, ts } = await (at === 0n
        ? transactions.run(work, {
            timeoutUs,
            call,
            owner: permit.user?.name,
            mayClaim: (claim) => permit.mayClaim(claim),
          })
        : transactions.read(work, at, { timeoutUs, call }));
      return { succeeded: result.succeeded, values: result.gets.map(rowToWire), ts: ts.toString() };
    },
    Begin: async (_request, context, permit) => {
      const { name, readTs } = await thin.begin(permit, originOfCall(context), Namespace.ofCall(context));
      return { transaction: name, readTs: readTs.toString() };
    },
    Get: async ({ transaction, key, lock }, context, permit) => {
      return rowToWire(await thin.get(permit, transaction, storedKey(Namespace.ofCall(context).keys, key), { lock }));
    },
    Put: ({ transaction, key, value, ...expiry }, context, permit) => {
      thin.put(permit, transaction, storedKey(Namespace.ofCall(context).keys, key), value, expiryFromWire(expiry));
      return {};
    },
    Delete: ({ transaction, key }, context, permit) => {
      thin.delete(permit, transaction, storedKey(Namespace.ofCall(context).keys, key));
      return {};
    },
    Increment: ({ transaction, key, by, ttlMs }, context, permit) => {
      thin.increment(
        permit,
        transaction,
        storedKey(Namespace.ofCall(context).keys, key),
        Number(by),
        expiryFromWire({ ttlMs }).ttlMs,
      );
      return {};
    },
    Commit: async ({ transaction }, _context, permit) => {
      const { commitTs, txn } = await thin.commit(permit, transaction);
      return { commitTs: commitTs.toString(), handle: txn === undefined ? '' : formatHandle(txn) };
    },
    Rollback: ({ transaction }, _context, permit) => {
      thin.rollback(permit, transaction);
      return {};
    },
    Outcome: async ({ handle, attempt }, _context, permit) => {
      const { outcome } = await thin.outcome(permit, handle, attempt === 0 ? 1 : attempt);
      return { record: recordToWire(outcome) };
    },
  });
}

/** Returns the stored form of a key. @throws {SynodError} `invalid-argument` if the key is empty, too long or reserved */
function storedKey(keys: KeyPrefix, key: Buffer, name = 'the key'): Buffer {
  const stored = keys.add(key);
  keys.checkAdded(stored, name);
  return stored;
}

function rowToWire({ value, version = 0n, deadline }: Partial<Omit<TransactionRow, 'key'>> = {}): txnV1.GetResponse {
  if (value === undefined) return {};
  return { value, version: version.toString(), ...(deadline !== undefined && { deadline: deadline.toString() }) };
}

function conditionFromWire(keys: KeyPrefix, condition: txnV1.Condition__Output, index: number): Condition {
  const { equals, exists, version } = condition;
  const key = storedKey(keys, condition.key, `conditions[${index}].key`);
  if (equals !== undefined) return { key, equals };
  if (exists !== undefined) return { key, exists };
  if (version !== undefined) return { key, version: BigInt(version) };
  throw new SynodError('invalid-argument', `conditions[${index}] needs one of equals, exists and version`);
}

function operationsFromWire(
  keys: KeyPrefix,
  operations: readonly txnV1.Operation__Output[],
  field: string,
): Operation[] {
  return operations.map((operation, index) => {
    const stored = (key: Buffer, kind: string): Buffer => storedKey(keys, key, `${field}[${index}].${kind}`);
    if (operation.get !== undefined) return { get: stored(operation.get, 'get'), lock: operation.lock };
    const { increment, put } = operation;
    if (increment)
      return { increment: stored(increment.key, 'increment'), by: Number(increment.by), ...expiryFromWire(increment) };
    if (operation.delete !== undefined) return { delete: stored(operation.delete, 'delete') };
    if (put) return { put: stored(put.key, 'put'), value: put.value, ...expiryFromWire(put) };
    throw new SynodError('invalid-argument', `${field}[${index}] needs one of get, put, delete and increment`);
  });
}
