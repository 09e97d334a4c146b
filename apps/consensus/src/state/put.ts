import type { EtcdErrorName } from './errors';
import type { PutRequest } from './requests';
import type { PutResult } from './results';
import type { RevisionWriter } from './revision-writer';

/**
 * Validates a put and returns the error, if any: `lease-not-found` for an unknown lease, or `key-not-found` for `ignoreValue` or
 * `ignoreLease` on a missing key.
 */
export function refusePut(writer: RevisionWriter, request: PutRequest): EtcdErrorName | undefined {
  return refuseLease(writer, request) ?? refuseIgnore(writer, request);
}

/** Validates a put inside a transaction. As in etcd, a missing key is reported before a missing lease. */
export function refusePutInTxn(writer: RevisionWriter, request: PutRequest): EtcdErrorName | undefined {
  return refuseIgnore(writer, request) ?? refuseLease(writer, request);
}

function refuseIgnore(writer: RevisionWriter, request: PutRequest): EtcdErrorName | undefined {
  const keeps = request.ignoreValue || request.ignoreLease;
  return keeps && writer.latest(request.key) === undefined ? 'key-not-found' : undefined;
}

function refuseLease(writer: RevisionWriter, { lease }: PutRequest): EtcdErrorName | undefined {
  return lease !== 0n && !writer.hasLease(lease) ? 'lease-not-found' : undefined;
}

/** Writes a new version of a key. Callers must check the request with `refusePut` first. */
export function put(writer: RevisionWriter, request: PutRequest): PutResult {
  const { key, ignoreValue, ignoreLease } = request;
  const present = request.previous || ignoreValue || ignoreLease ? writer.entry(key) : undefined;
  const value = ignoreValue && present !== undefined ? present.value : request.value;
  const lease = ignoreLease && present !== undefined ? present.lease : request.lease;
  writer.put(key, value, lease);
  return { kind: 'put', revision: writer.revision, previous: request.previous ? present : undefined };
}
