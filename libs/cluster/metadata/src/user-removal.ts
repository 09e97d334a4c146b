import { createHash } from 'node:crypto';
import * as z from 'zod';
import { codec, type MetadataCodec, reserved } from './metadata';

/**
 * Latest removal of a user. A certificate names only its user, so without this record it would be valid again for a later user of that name.
 */
export interface UserRemoval {
  /** Time of the removal, rounded down to a second like the times in a certificate. */
  readonly atMs: number;
}

export const userRemovalCodec: MetadataCodec<UserRemoval> = codec(z.object({ atMs: z.int() }));

/** Returns the key of a name's `UserRemoval`. It has a hash, because a name may be as long as a whole key. */
export function userRemovalKey(name: string): Buffer {
  return reserved(`removed-users/${createHash('sha256').update(name).digest('hex')}`);
}
