import { type Service, SERVICES } from '@synod/metadata';
import type { ConfigSources } from '../config';
import { type Memory, readMemory } from './machine-memory';

/** Memory for a busy node with the basic cache, in MiB. Workers and storage nodes divide what is left. */
const WANTED_MB: Readonly<Record<Service, number>> = {
  consensus: 512,
  'storage-shard': 1_024,
  'txn-coordinator': 256,
  'mapreduce-master': 256,
  'mapreduce-worker': 0,
};
/** Size of each budget of a client port, in MiB. A counted byte takes several, because a node decodes and copies its messages. */
export const PORT_BUDGET_MB: Readonly<Record<Service, { readonly requests: number; readonly answers: number }>> = {
  consensus: { requests: 64, answers: 32 },
  'storage-shard': { requests: 64, answers: 96 },
  'txn-coordinator': { requests: 4, answers: 16 },
  'mapreduce-master': { requests: 8, answers: 16 },
  'mapreduce-worker': { requests: 16, answers: 64 },
};
/** Memory for the launcher and the operating system, in MiB. */
const SYSTEM_MB = 384;
/** Part of the memory that workers get even if the other nodes want more. */
const WORKERS_PART_MIN = 1 / 4;
/** Share below which a worker's own process saves memory for its tasks, in MiB. */
const SMALL_WORKER_MB = 1_024;
/** Share with which a worker runs two tasks of full size, in MiB. Storage nodes get half of the memory beyond it. */
const FULL_WORKER_MB = 4_224;
/** Cache of the store of a node that has its wanted memory, in MiB. */
const BASIC_CACHE_MB = 72;
/** Part of a storage node's further memory that its cache takes. Indexes, garbage and the system's page cache need the rest. */
const CACHE_PART = 1 / 2;

/**
 * Returns the memory for one node of a service, in MiB.
 * @param nodes service of each node that is started in this memory, including the one in question
 */
export function memoryShareMb(service: Service, nodes: readonly Service[], { sizeMb, isShared }: Memory): number {
  // Another command may run the missing services on the same machine, as the units of systemd do.
  const all = isShared ? [...nodes, ...SERVICES.filter((each) => !nodes.includes(each))] : nodes;
  if (all.length === 1) return sizeMb;
  const workers = all.filter((each) => each === 'mapreduce-worker').length;
  const wantedMb = all.reduce((sum, each) => sum + WANTED_MB[each], SYSTEM_MB);
  const grantedMb = Math.min(wantedMb, workers === 0 ? sizeMb : sizeMb * (1 - WORKERS_PART_MIN));
  const stores = all.filter((each) => each === 'storage-shard').length;
  const spareMb = sizeMb - grantedMb;
  const offeredMb = workers === 0 ? spareMb : Math.max(0, spareMb - FULL_WORKER_MB) / 2;
  const storesMb = stores === 0 ? 0 : offeredMb;
  // Several workers share a machine only in a local cluster. A fixed part for each would fail tasks for which a laptop has room.
  const shareMb = service === 'mapreduce-worker' ? spareMb - storesMb : (WANTED_MB[service] * grantedMb) / wantedMb;
  return Math.max(1, Math.floor(shareMb + (service === 'storage-shard' ? storesMb / stores : 0)));
}

/** Returns the memory from which a node derives its default sizes, in MiB. */
export function nodeMemoryMb(service: Service, env: ConfigSources['env']): number {
  return memoryShareMb(service, [service], readMemory(env));
}

/** Returns the part of their full size that a node's basic cache and young generation get: from 1/8 to 1. */
export function cacheScale(service: Service, env: ConfigSources['env']): number {
  const fullMb = service === 'mapreduce-worker' ? SMALL_WORKER_MB : WANTED_MB[service];
  return Math.min(1, Math.max(1 / 8, nodeMemoryMb(service, env) / fullMb));
}

/** Returns the default memory for the tables and blocks of a node's store. */
export function storeCacheBytes(service: 'consensus' | 'storage-shard', env: ConfigSources['env']): number {
  const furtherMb = service === 'consensus' ? 0 : Math.max(0, nodeMemoryMb(service, env) - WANTED_MB[service]);
  return Math.floor((BASIC_CACHE_MB * cacheScale(service, env) + CACHE_PART * furtherMb) * 2 ** 20);
}

/** Returns the size of each budget of a node's client port. It is the same on every machine, so that programs meet the same limits. */
export function portBudgets(service: Service): { requestBudgetBytes: number; answerBudgetBytes: number } {
  const { requests, answers } = PORT_BUDGET_MB[service];
  return { requestBudgetBytes: requests << 20, answerBudgetBytes: answers << 20 };
}
