import { ManualTime } from '@synod/metadata/testing';
import { SecureGuard } from '../guard';
import type { User } from '../principal';
import { Rights } from '../rights';

/** Returns a test user with three rights: read for the key prefix `r/`, write for `w/`, and read-write for `rw/`. */
export function tenant(name: string): User {
  const rights = new Rights([
    { kind: 'store', prefix: Buffer.from('r/'), use: 'read' },
    { kind: 'store', prefix: Buffer.from('w/'), use: 'write' },
    { kind: 'store', prefix: Buffer.from('rw/'), use: 'read-write' },
  ]);
  return { kind: 'user', name, rights };
}

/** Returns a guard that accepts the name of each user as that user's token. */
export function guardOf(...users: User[]): SecureGuard {
  return new SecureGuard({
    clock: new ManualTime(),
    resolve: async (credential) => users.find(({ name }) => 'token' in credential && credential.token === name),
    refused: () => undefined,
  });
}
