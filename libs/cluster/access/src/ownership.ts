import { createHash } from 'node:crypto';
import type { User } from './principal';

// Invariant `ids-belong-to-their-owner`: a user who learns the id of another user's session or transaction can do nothing with the id.

/** Number of hex digits that make the id of a user's transaction unique. The remaining 8 digits bind the id to the user. */
const UNIQUE_DIGITS = 24;

/**
 * Binds a transaction id to its owner, so that any node can check ownership without stored state. The id's last 32 bits become a hash of
 * its other bits and the owner's name.
 * The hash needs no secret: attackers cannot choose their own user name or another user's transaction id.
 * @param id 32 hex digits
 * @param owner name of the user; undefined in a cluster without users
 */
export function ownedTxnId(id: string, owner: string | undefined): string {
  if (owner === undefined) return id;
  const unique = id.slice(0, UNIQUE_DIGITS);
  return (
    unique +
    createHash('sha256')
      .update(unique + owner)
      .digest('hex')
      .slice(0, 8)
  );
}

const ownerIds = new WeakMap<User, bigint>();

/** Returns a 64-bit hash of the user's name. Shards store the hash with each session of the user. */
export function ownerIdOf(user: User): bigint {
  let id = ownerIds.get(user);
  if (id === undefined) {
    id = createHash('sha256').update(user.name).digest().readBigInt64BE();
    ownerIds.set(user, id);
  }
  return id;
}
