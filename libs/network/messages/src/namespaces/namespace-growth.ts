// The writes that a quota or a fence refuses. The rules read no stored row, so a client can tell which writes of a refused batch would pass alone.
//
// All writes that add data grow their namespace, except those with which workers empty a queue:
//
//   a message that the writer has read                       a lease, its renewal, or its release
//   a message for each one that goes, in its hash tag        a retry, the next message of a group, or a revived dead letter
//   the rows that accompany messages, and a queue's settings
import { hashTag } from '@synod/consistent-hashing';
import { prefixEnd, type SynodError } from '@synod/runtime';
import { addsData, type KeyMutation, type Mutation } from '../rows/mutation';
import { isNamespacedKey, Namespace, namespaceNameOf } from './namespace';
import { isDefinitionKey } from '../rows/ordered-keys';
import { queueNameOf, queuePrefix } from '../rows/queue-keys';
import type { ScanRange } from '../ranges/scan-range';
import type { Footprint, Write } from '../rows/transaction';

/** Writes that take effect together. */
type Change = Mutation | Pick<Footprint, 'reads' | 'writes'>;

/** Parts of a queue, by the name that follows the queue's prefix. */
const MESSAGES = ['due', 'held', 'dead'];
const ACCOMPANYING = ['dead', 'places', 'groups', 'starts', 'results', 'settings', 'about'];

/** Returns the stored keys of a named namespace: its collections, and its other keys. */
export function rangesOfNamespace(name: string): ScanRange[] {
  const { collections, keys } = Namespace.of(name);
  return [collections, keys.bytes].map((start) => ({ start, end: prefixEnd(start) as Buffer }));
}

/** Reports whether a shard would refuse a change for the cause that it has given for the change's batch. */
export function isRefusedAlone(change: Mutation, { namespace, reason }: SynodError['details']): boolean {
  if (namespace === undefined) return addsData(change);
  const rule = reason === 'namespace-dropping' ? fencedNamespace : grownNamespace;
  return rule(change, new Set([namespace])) !== undefined;
}

/** Returns the first of some namespaces that a change would grow; undefined if there is none. */
export function grownNamespace(change: Change, namespaces: Pick<ReadonlySet<string>, 'has'>): string | undefined {
  /** Numbers of added messages less removed ones, by queue and hash tag. */
  const balances = new Map<string, { readonly namespace: string; count: number }>();
  for (const write of 'writes' in change ? change.writes : [change]) {
    const namespace = namespaceNameOf(write.key);
    if (!namespaces.has(namespace) || ('kind' in write && write.kind === 'renew')) continue;
    const row = queueRowOf(write.key);
    const adds = addsData(write);
    if (row === undefined || !MESSAGES.includes(row.part)) {
      if (adds && !ACCOMPANYING.includes(row?.part ?? '')) return namespace;
    } else if (!adds || !(ACCOMPANYING.includes(row.part) || replaces(change, write))) {
      const balance = balances.get(row.tag) ?? { namespace, count: 0 };
      balance.count += adds ? 1 : -1;
      balances.set(row.tag, balance);
    }
  }
  return [...balances.values()].find(({ count }) => count > 0)?.namespace;
}

/**
 * Returns the first of some fenced namespaces that must refuse a change; undefined if there is none. A fence passes only the writes of a
 * drop: deletions, and the change of a collection's definition that exists.
 */
export function fencedNamespace(change: Change, namespaces: Pick<ReadonlySet<string>, 'has'>): string | undefined {
  for (const write of 'writes' in change ? change.writes : [change]) {
    const namespace = namespaceNameOf(write.key);
    if (!namespaces.has(namespace)) continue;
    const deletes = !addsData(write) && !('value' in write && write.value !== undefined);
    if (!deletes && !(isDefinitionKey(write.key) && replaces(change, write))) return namespace;
  }
  return undefined;
}

function queueRowOf(stored: Buffer): { readonly part: string; readonly tag: string } | undefined {
  if (!isNamespacedKey(stored)) return undefined;
  const { keys } = Namespace.ofKey(stored);
  const queue = queueNameOf(keys.remove(stored));
  if (queue === undefined) return undefined;
  const prefix = keys.text + queuePrefix(queue);
  const [part = ''] = stored.toString('latin1', Buffer.byteLength(prefix)).split('/', 1);
  return { part, tag: prefix + Buffer.from(hashTag(stored)).toString('latin1') };
}

/** Reports whether a write depends on an earlier value of its key. */
function replaces(change: Change, write: KeyMutation | Write): boolean {
  if (!('writes' in change)) return change.kind === 'compare-and-set' && change.expected !== undefined;
  const reads = 'checks' in change ? change.checks : change.reads;
  return reads.some(({ key, version }) => version !== 0n && key.equals(write.key));
}
