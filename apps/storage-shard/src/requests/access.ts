import type { Audience, Permit } from '@synod/access';
import type { Mutation, StorageRequest, Write } from '@synod/messages';
import { declarationOf } from './table';

const USERS: ReadonlySet<Audience> = new Set(['user', 'store-user', 'job', 'administrator']);

/**
 * Checks a request against the caller's permissions, without reading any stored data (invariant `access-needs-a-right`).
 * @returns the request to run, which may name the user as its owner
 * @throws {SynodError} `permission-denied`
 */
export function authorize(request: StorageRequest, permit: Permit): StorageRequest {
  const { user } = permit;
  if (user === undefined) return request;
  const { callers, keys, forUser } = declarationOf(request);
  if (!callers.some((audience) => USERS.has(audience))) permit.deny(`send ${request.kind}`);
  for (const key of keys.reads?.(request) ?? []) permit.checkKey('read', key);
  for (const { start, end } of keys.scans?.(request) ?? []) permit.checkScan(start, end);
  authorizeWrites(keys.writes?.(request) ?? [], permit);
  return forUser?.(request, permit, user) ?? request;
}

/**
 * Checks the caller's permissions for writes. Puts and deletions need only write permission. Other writes also need read permission,
 * because their results depend on the old value.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeWrites(writes: readonly (Mutation | Write)[], permit: Permit): void {
  for (const write of writes) {
    permit.checkKey('write', write.key);
    if ('kind' in write ? write.kind !== 'put' : write.by !== undefined) permit.checkKey('read', write.key);
  }
}
