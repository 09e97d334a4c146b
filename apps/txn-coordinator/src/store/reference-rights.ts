// A reference lets a write reach other collections than the one in the request, and the coordinator's client has all rights. So the caller
// must have the rights to all that the definitions can reach, whatever the records are. A denial then reveals nothing about them.
import { decodeDefinition, type Definition, Layout } from '@synod/records';
import type { CallRights } from './rights';

/** Checks the right to read the parents of a collection, because a write reveals whether its parent exists. */
export function checkParentRights(rights: CallRights, definition: Definition | undefined): void {
  for (const { collection } of definition?.references ?? []) rights.checkCollection('read', collection);
}

/**
 * Checks the rights that a write needs through references.
 * @param read reads a row in the transaction of the write, so that the definitions cannot change unseen
 */
export async function checkReferenceRights(
  read: (key: Buffer) => Promise<Buffer | undefined>,
  rights: CallRights,
  name: string,
  kind: 'write' | 'delete',
): Promise<void> {
  if (rights.user === undefined) return;
  const definitionOf = async (collection: string): Promise<Definition | undefined> => {
    rights.checkCollection('read', collection);
    const value = await read(Layout.in(rights.namespace, collection).prefix);
    return value && decodeDefinition(collection, value);
  };
  if (kind === 'write') return checkParentRights(rights, await definitionOf(name));
  // A set visits each collection once, also those that a cascade adds during the loop.
  const deleted = new Set([name]);
  for (const parent of deleted) {
    for (const child of (await definitionOf(parent))?.referrers ?? []) {
      for (const { collection, onDelete } of (await definitionOf(child))?.references ?? []) {
        if (collection !== parent || onDelete === 'restrict') continue;
        rights.checkCollection('write', child);
        if (onDelete === 'cascade') deleted.add(child);
      }
    }
  }
}
