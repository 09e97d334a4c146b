import { RESERVED_PREFIX } from '@synod/metadata';
import type { CompareRequest, OperationRequest } from './requests';
import { prefixRangeEnd, spanIncludes, spanOf, type Span } from './span';

/** Range of Synod's internal keys. Clients can read these keys but not write them. */
export const RESERVED = spanOf(RESERVED_PREFIX, prefixRangeEnd(RESERVED_PREFIX));

/** Reports whether a range contains only Synod's internal keys. */
export function isReserved({ start, end }: Span): boolean {
  if (!spanIncludes(RESERVED, start) || end === undefined || RESERVED.end === undefined) return false;
  return Buffer.compare(start, end) < 0 && Buffer.compare(end, RESERVED.end) <= 0;
}

/** Reports whether a request accesses only Synod's internal keys. Returns false for an empty transaction. */
export function usesReservedOnly(request: OperationRequest): boolean {
  if (request.kind === 'put') return request.key[0] === RESERVED_PREFIX[0] && spanIncludes(RESERVED, request.key);
  if (request.kind !== 'txn') return isReservedRange(request);
  const { compare, success, failure } = request;
  if (compare.length + success.length + failure.length === 0) return false;
  return compare.every(isReservedRange) && success.every(usesReservedOnly) && failure.every(usesReservedOnly);
}

/** Reports whether the range of a request contains only Synod's internal keys. */
export function isReservedRange({ key, rangeEnd }: Pick<CompareRequest, 'key' | 'rangeEnd'>): boolean {
  // Most keys belong to clients. So test the first key before the span is built.
  return spanIncludes(RESERVED, key) && isReserved(spanOf(key, rangeEnd));
}
