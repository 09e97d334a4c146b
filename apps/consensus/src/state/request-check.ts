import { EtcdError, type EtcdErrorName } from './errors';
import { KEY_BYTES_MAX } from './key-space';
import type { OperationRequest, TxnRequest } from './requests';
import { usesReservedOnly } from './reserved';
import { intersect, spanOf, type Span } from './span';

/** Limits for a single request of a client. The defaults are the same as in etcd. */
export interface RequestLimits {
  /** Largest size of a request after it is encoded for the log, in bytes. Set by `--max-request-bytes`. */
  readonly requestBytesMax: number;
  /** Largest number of operations in a transaction. Set by `--max-txn-ops`. */
  readonly txnOperationsMax: number;
}

export const DEFAULT_REQUEST_LIMITS: RequestLimits = { requestBytesMax: 1536 * 1024, txnOperationsMax: 128 };

/** Maximum number of operations in a transaction sent by a Synod service. */
const SERVICE_TXN_OPERATIONS_MAX = 4_096;

/** Kind of caller. Only Synod's services may write its internal keys. */
export type Identity = 'service' | 'client';

/**
 * Checks a request before the member proposes or runs it. Does not read the state. Source: etcd, server/etcdserver/api/v3rpc/key.go.
 * @throws {EtcdError} for the first error in the request
 */
export function checkOperation(
  request: OperationRequest,
  identity: Identity,
  { txnOperationsMax }: RequestLimits = DEFAULT_REQUEST_LIMITS,
): void {
  if (request.kind === 'txn') {
    // A transaction works in one key space. So a service cannot write the cluster's own keys together with other keys.
    const writer = usesReservedOnly(request) ? identity : 'client';
    checkTxn(request, writer, identity === 'service' ? SERVICE_TXN_OPERATIONS_MAX : txnOperationsMax);
    refuseOverlaps(request);
    return;
  }
  checkKey(request.key);
  if (request.kind !== 'put') checkRangeEnd(request.rangeEnd);
  else {
    if (request.ignoreValue && request.value.length > 0) refuse('value-provided');
    if (request.ignoreLease && request.lease !== 0n) refuse('lease-provided');
  }
  if (request.kind !== 'range' && identity === 'client' && usesReservedOnly(request)) refuse('permission-denied');
}

function checkTxn(txn: TxnRequest, identity: Identity, operationsMax: number): void {
  const used = Math.max(txn.compare.length, txn.success.length, txn.failure.length);
  if (used > operationsMax) refuse('too-many-operations');
  for (const compare of txn.compare) {
    checkKey(compare.key);
    checkRangeEnd(compare.rangeEnd);
  }
  for (const operation of [...txn.success, ...txn.failure]) {
    if (operation.kind === 'txn') checkTxn(operation, identity, operationsMax - used);
    else checkOperation(operation, identity);
  }
}

function checkKey(key: Buffer): void {
  if (key.length === 0) refuse('empty-key');
  if (key.length > KEY_BYTES_MAX) refuse('request-too-large');
}

function checkRangeEnd(rangeEnd: Buffer): void {
  if (rangeEnd.length > KEY_BYTES_MAX) refuse('request-too-large');
}

interface Touched {
  /**
   * Keys that the put operations write. They are stored as latin1 strings, because a `Set` compares buffers by identity, not by content.
   */
  readonly puts: Set<string>;
  readonly deletes: Span[];
}

/** Rejects a transaction that writes the same key twice. */
function refuseOverlaps(txn: TxnRequest): void {
  touchedBy(txn.success);
  touchedBy(txn.failure);
}

function touchedBy(operations: readonly OperationRequest[]): Touched {
  const puts = new Set<string>();
  const deletes: Span[] = [];
  for (const operation of operations) {
    if (operation.kind === 'delete-range') deletes.push(spanOf(operation.key, operation.rangeEnd));
  }
  const addPut = (key: string, allowed: ReadonlySet<string>): void => {
    if (puts.has(key) && !allowed.has(key)) refuse('duplicate-key');
    if (isDeleted(deletes, Buffer.from(key, 'latin1'))) refuse('duplicate-key');
    puts.add(key);
  };
  for (const operation of operations) {
    if (operation.kind !== 'txn') continue;
    const then = touchedBy(operation.success);
    const otherwise = touchedBy(operation.failure);
    for (const key of then.puts) addPut(key, NONE);
    for (const key of otherwise.puts) addPut(key, then.puts);
    deletes.push(...then.deletes, ...otherwise.deletes);
  }
  for (const operation of operations) {
    if (operation.kind === 'put') addPut(operation.key.toString('latin1'), NONE);
  }
  return { puts, deletes };
}

const NONE: ReadonlySet<string> = new Set();

function isDeleted(deletes: readonly Span[], key: Buffer): boolean {
  const point = spanOf(key, Buffer.alloc(0));
  return deletes.some((span) => intersect(span, point) !== undefined);
}

function refuse(error: EtcdErrorName): never {
  throw new EtcdError(error);
}
