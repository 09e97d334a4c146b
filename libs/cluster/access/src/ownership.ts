import { createHash } from 'node:crypto';
import type { User } from './principal';

// Invariant `ids-belong-to-their-owner`: a user who learns the id of another user's session or transaction can do nothing with the id.

/**
 * Number of leading hex digits in a user's transaction id that make the id unique. The remaining 8 digits are a hash that binds the id to
 * the user.
 */
const UNIQUE_DIGITS = 24;

/**
 * Binds a transaction id to its owner, so that any node can check ownership without stored state. Replaces the id's last 32 bits with a
 * hash of the other bits and the owner's name.
 *
 * The hash needs no secret key. To claim another user's transaction, an attacker would need the same hash for a different name. The
 * attacker cannot search for such a collision, because both the transaction id and the attacker's user name are fixed.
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
