import { isBulkWrite, mutationBytes, type StorageRequest, type Mutation, type Write } from '@synod/messages';
import { type Demand, KEY_COST_BYTES, URGENT, type Work } from '@synod/runtime';
import type { Audience, Permit } from '@synod/access';
import type { ShardHost } from '../leader/shard-host';
import type { Answer } from './declaration';
import { checkOwn } from './kinds/checks';
import { declarationOf } from './table';

const USERS: ReadonlySet<Audience> = new Set(['user', 'store-user', 'job', 'administrator']);

/** Returns the needs of a request for the scheduler; undefined for an urgent request. */
export function demandOf(request: StorageRequest): Demand | undefined {
  const { cost, isUrgent, keys } = declarationOf(request);
  if (cost === 'urgent' || isUrgent?.(request) === true) return undefined;
  if (typeof cost !== 'string') return typeof cost === 'object' ? cost : cost(request);
  let bytes = (keys.reads?.(request).length ?? 0) * KEY_COST_BYTES;
  for (const write of keys.writes?.(request) ?? [])
    bytes += KEY_COST_BYTES + ('kind' in write ? mutationBytes(write) : (write.value?.length ?? 0));
  return { lane: cost, bytes, isBulk: request.kind === 'mutate' && request.mutations.some(isBulkWrite) };
}

/** Adds a refused request to the load of its shard. In an overload, the node that copes best would otherwise look like the busiest. */
export function countRefused(hosts: ReadonlyMap<number, ShardHost>, request: StorageRequest): void {
  if (request.kind === 'list' || request.kind === 'query' || declarationOf(request).countsAs !== undefined)
    hosts.get(request.shard)?.load.recordRefused(request);
}

/**
 * Validates a request, checks that its keys belong to the shard, and runs it.
 * @throws {SynodError} at once or through the promise. A transaction conflict is a normal response, not an error.
 */
export function runAtShard(host: ShardHost, request: StorageRequest, work: Work = URGENT): Answer {
  const declaration = declarationOf(request);
  if (!('run' in declaration)) throw new Error(`the node answers ${request.kind} itself`);
  const { validate, keys, run } = declaration;
  const writeBytes = validate?.(request, host);
  if (host.awaitsSpan && [keys.reads, keys.scans, keys.writes].some((keysOf) => keysOf?.(request).length))
    host.checkHasSpan();
  if (declaration.countsAs !== undefined) host.load.record(request);
  let index = 0;
  for (const key of keys.reads?.(request) ?? []) checkOwn(host, key, 'keys', index++);
  index = 0;
  for (const { key } of keys.writes?.(request) ?? []) checkOwn(host, key, 'writes', index++);
  if (declaration.cost !== 'write') return run(host, request, work);
  return host.pipeline.admit(writeBytes ?? 0, () => Promise.resolve(run(host, request, work)));
}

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
