import { ManualTime } from '@synod/metadata/testing';
import { type GuardPorts, SecureGuard } from '../guard';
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
  const time = new ManualTime();
  return guardOn({ clock: time, timers: time }, users);
}

/** Returns a guard like `guardOf` that runs on a test's time. The test may change `users`. */
export function guardOn({ clock, timers }: Pick<GuardPorts, 'clock' | 'timers'>, users: readonly User[]): SecureGuard {
  return new SecureGuard({
    clock,
    timers,
    resolve: async (credential) => users.find(({ name }) => 'token' in credential && credential.token === name),
    refused: () => undefined,
  });
}
