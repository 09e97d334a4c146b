import { EtcdError } from '../state/errors';
import type { RequestLimits } from '../state/request-check';
import type { TxnRequest } from '../state/requests';
import { isReservedRange, usesReservedOnly } from '../state/reserved';
import type { RemoteCaller } from './caller';

/** Multiplier for `--max-txn-ops`. The product limits a transaction's total comparisons and operations, including nested ones. */
const TOTAL_FACTOR = 8;
/** Maximum number of comparisons and operations in a transaction sent by a Synod node. */
const NODE_TOTAL_MAX = 1_024;
/**
 * Maximum number of accesses to Synod's internal keys per transaction, for users and MapReduce workers. Reading these keys needs no
 * permission, so the limit is needed to prevent abuse.
 */
const RESERVED_USES_MAX = 8;

/**
 * Checks the total number of operations in a transaction of a secure cluster, including nested transactions. etcd's own limit is not
 * enough: with nesting, it allows millions of operations.
 * @throws {EtcdError} `too-many-operations`
 */
export function checkTxnSize(request: TxnRequest, caller: RemoteCaller, limits: RequestLimits): void {
  const role = caller.token === undefined ? caller.node?.role : undefined;
  let totalLeft = role === undefined ? TOTAL_FACTOR * limits.txnOperationsMax : NODE_TOTAL_MAX;
  let reservedLeft = role === undefined || role === 'mapreduce-worker' ? RESERVED_USES_MAX : totalLeft;
  const count = ({ compare, success, failure }: TxnRequest): void => {
    const operations = [...success, ...failure];
    totalLeft -= compare.length + operations.length;
    reservedLeft -= compare.filter(isReservedRange).length;
    reservedLeft -= operations.filter((operation) => operation.kind !== 'txn' && usesReservedOnly(operation)).length;
    if (totalLeft < 0 || reservedLeft < 0) throw new EtcdError('too-many-operations');
    for (const operation of operations) if (operation.kind === 'txn') count(operation);
  };
  count(request);
}
