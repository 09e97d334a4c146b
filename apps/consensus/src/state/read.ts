import { invariant } from '@synod/invariant';
import type { StoreReader } from '@synod/runtime';
import type { EtcdErrorName } from './errors';
import type { KeySpace } from './key-space';
import { presentKey, rangeInSteps, refuseRevision } from './range';
import { isReadOnly, type RangeRequest, type TxnRequest } from './requests';
import type { OperationResult, RangeResult, TxnResult } from './results';
import type { Steps } from './steps';
import { choosePath, type TxnPath } from './txn';

/** Result of a read that failed, because its revision is compacted or in the future. */
export interface Refused {
  readonly kind: 'refused';
  readonly error: EtcdErrorName;
}

/** Reads a range from this member's state. Needs no log entry. */
export function* readRange(
  keySpace: KeySpace,
  reader: StoreReader,
  request: RangeRequest,
): Steps<RangeResult | Refused> {
  if (request.rangeEnd.length === 0 && request.revision === 0n) return presentKey(keySpace, reader, request);
  const { revision, compacted } = keySpace.meta(reader);
  const error = refuseRevision(request, revision, compacted);
  return error === undefined ? yield* rangeInSteps(keySpace, reader, request, revision) : { kind: 'refused', error };
}

/** Runs a read-only transaction on this member's state. Needs no log entry. */
export function* readTxn(keySpace: KeySpace, reader: StoreReader, txn: TxnRequest): Steps<TxnResult | Refused> {
  invariant(isReadOnly(txn), 'reads-change-nothing');
  return yield* readPath(keySpace, reader, choosePath(keySpace, reader, txn));
}

function* readPath(keySpace: KeySpace, reader: StoreReader, path: TxnPath): Steps<TxnResult | Refused> {
  const responses: OperationResult[] = [];
  for (const step of path.steps) {
    invariant(step.kind === 'range' || step.kind === 'path', 'reads-change-nothing');
    const response = yield* step.kind === 'range'
      ? readRange(keySpace, reader, step)
      : readPath(keySpace, reader, step);
    if (response.kind === 'refused') return response;
    responses.push(response);
  }
  return { kind: 'txn', revision: keySpace.meta(reader).revision, succeeded: path.succeeded, responses };
}
