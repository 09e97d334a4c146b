import { type ErrorKind, SynodError } from '@synod/runtime';
import { type BackupFolder, BadFile, isMissing } from '../files';

/** Failure of a folder. A follower outlasts every kind of it, because an operator can renew keys or free space while it runs. */
export class FolderError extends SynodError {}

export class RemovalDenied extends FolderError {}

const KINDS: Readonly<Record<string, ErrorKind>> = {
  EACCES: 'permission-denied',
  EPERM: 'permission-denied',
  ENOSPC: 'no-space',
  EDQUOT: 'no-space',
};

/** Returns a folder whose failures are `FolderError`s, and that begins no operation after the signal has aborted. */
export function guarded(folder: BackupFolder, signal?: AbortSignal): BackupFolder {
  const guard = async <T>(operation: () => Promise<T>): Promise<T> => {
    signal?.throwIfAborted();
    try {
      return await operation();
    } catch (cause) {
      const { code = '', message } = cause as NodeJS.ErrnoException;
      const kind = cause instanceof SynodError ? cause.kind : (KINDS[code] ?? 'unavailable');
      throw Object.assign(new FolderError(kind, message, { cause }), isMissing(cause) && { code });
    }
  };
  return {
    list: (range) => guard(() => folder.list(range)),
    read: (name) => guard(() => folder.read(name)),
    stream: (name) => folder.stream(name),
    write: (name, contents) => guard(() => folder.write(name, contents)),
    remove: (name) =>
      guard(() => folder.remove(name)).catch((cause: unknown) => {
        if (!(cause instanceof FolderError) || cause.kind !== 'permission-denied') throw cause;
        throw new RemovalDenied(cause.kind, cause.message, { cause });
      }),
  };
}

/** Reports whether a follower tries again after an error. */
export function isInterruption(error: unknown): error is Error {
  if (error instanceof FolderError || error instanceof BadFile) return true;
  // A full backup also uses the temporary folder.
  if (!(error instanceof SynodError)) return typeof error === 'object' && error !== null && 'syscall' in error;
  const kinds: readonly ErrorKind[] = ['unavailable', 'overloaded', 'expired', 'disputed'];
  return kinds.includes(error.kind) && error.details.reason !== 'other-cluster';
}
