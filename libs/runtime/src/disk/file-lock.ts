import { spawnSync } from 'node:child_process';
import { loadNative } from './native-module';

/** Part of the package fs-native-extensions. */
interface Addon {
  tryLock(descriptor: number, options: { readonly shared: boolean }): boolean;
}

/** Kind of lock. An exclusive lock needs a file that is open for writing; a shared lock works on a read-only file system too. */
export type LockMode = 'exclusive' | 'shared';

/**
 * Tries to lock an open file, without waiting. The lock belongs to the open file, not to a process id, so it holds across namespaces and
 * also within one process. The kernel releases the lock when the file is closed or the process dies. Child processes do not inherit it.
 *
 * Linux uses an open file description lock (`F_OFD_SETLK`), macOS uses `flock`.
 * @returns false if another open file has a conflicting lock
 * @throws {Error} if the file system or the platform has no locks
 */
export function tryLockFile(descriptor: number, mode: LockMode): boolean {
  const addon = loadAddon();
  return addon === undefined
    ? tryLockByCommand(descriptor, mode)
    : addon.tryLock(descriptor, { shared: mode === 'shared' });
}

/**
 * Locks a file with the command `flock` of util-linux or BusyBox, for platforms without a binary of the addon, such as Alpine. The command
 * shares the open file with this process, so its lock outlasts it. On a local disk, such a lock does not conflict with the addon's.
 */
function tryLockByCommand(descriptor: number, mode: LockMode): boolean {
  const { error, status, stderr } = spawnSync('flock', ['-n', mode === 'shared' ? '-s' : '-x', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
    encoding: 'utf8',
  });
  if (error !== undefined) {
    throw new Error(`fs-native-extensions does not load here, and the command flock does not start (${error.message})`);
  }
  if (status === 0) return true;
  // BusyBox exits with 1 after every failure, but it is silent only about a conflict.
  if (status === 1 && stderr === '') return false;
  throw new Error(stderr.trim() || 'the command flock failed');
}

/** Loads the native addon on first use, so that a program that locks no file runs without it. */
function loadAddon(): Addon | undefined {
  return loadNative('fs-native-extensions', 'locks data folders', () => {
    try {
      // oxlint-disable-next-line typescript/no-require-imports
      return require('fs-native-extensions') as Addon;
    } catch (error) {
      // Any other failure is a broken installation. The command would hide it, and would not exclude processes that use the addon.
      if (process.platform === 'linux' && hasNoBinary(error)) return undefined;
      throw error;
    }
  });
}

/** Reports whether the addon has no binary for this processor or this C library. */
function hasNoBinary(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ADDON_NOT_FOUND' || code === 'CANNOT_LOAD';
}
