import type { Mutation } from '../mutation';
import { isWithinOneTag } from '../span';
import { expires, type Footprint } from '../transaction';
import type { Need } from './declaration';

export const COLLECTION: Need = { feature: 'ordered-span', name: 'a collection' };
const CHAIN: Need = { feature: 'chains', name: 'a chain of writes' };
const DEADLINE: Need = { feature: 'extended-mutations', name: 'a deadline outside a transaction' };
const REPORTED_DEADLINE: Need = { feature: 'extended-mutations', name: 'an increment that returns its deadline' };
const REPORTED_DELETION: Need = {
  feature: 'extended-mutations',
  name: 'a deletion that reports whether its key existed',
};
const RENEWAL: Need = { feature: 'key-deadlines', name: 'a renewal' };
const TIME_TO_LIVE: Need = { feature: 'time-to-live', name: 'a time to live' };

/** Returns the need with the highest store version among those of the mutations. */
export function needOfMutations({ mutations }: { readonly mutations: readonly Mutation[] }): Need | undefined {
  let need: Need | undefined;
  for (const mutation of mutations) {
    const { kind, ttlMs, deadline } = mutation;
    if (deadline !== undefined) return DEADLINE;
    if (kind === 'increment' && mutation.reportDeadline) return REPORTED_DEADLINE;
    if (kind === 'delete-if-exists') return REPORTED_DELETION;
    if (kind === 'conditional' && 'follows' in mutation) return CHAIN;
    if (kind === 'conditional') need = COLLECTION;
    else if (kind === 'renew' && need !== COLLECTION) need = RENEWAL;
    else if (ttlMs !== undefined) need ??= TIME_TO_LIVE;
  }
  return need;
}

export function needOfFootprint({ reads, ranges, writes }: Footprint): Need | undefined {
  if (reads.some(({ live }) => live)) return { feature: 'live-checks', name: 'a live check' };
  if (!ranges.every(isWithinOneTag))
    return { feature: 'ranges-across-shards', name: 'a scan beyond one hash tag in a transaction that writes' };
  if (writes.some(({ by }) => by !== undefined))
    return { feature: 'increments-in-transactions', name: 'an increment in a transaction' };
  return writes.some(expires) ? { feature: 'key-deadlines', name: 'a time to live in a transaction' } : undefined;
}

/** Returns the message with which both sides refuse a request during an upgrade. */
export function upgradeAdvice({ name }: Need): string {
  return `${name} needs a finished upgrade; run "synod upgrade finalize"`;
}
