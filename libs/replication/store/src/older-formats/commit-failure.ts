import { statfsSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { spaceOf, SynodError } from '@synod/runtime';

/** Free space below which a disk counts as full. */
const FULL_BYTES = 1024 * 1024;

/**
 * Returns an error that explains a failed LMDB commit to an operator. lmdb-js reports only "Commit failed", and puts the cause in a separate
 * promise. On a full disk, that cause is misleading: LMDB reports a partial write as an I/O error, as if the disk were broken.
 * @param freeBytes free space on the disk of `folder`; undefined if it is unknown
 */
export async function commitFailure(cause: Error, folder: string, freeBytes = freeBytesOf(folder)): Promise<Error> {
  const { commitError } = cause as { commitError?: Promise<never> };
  // lmdb-js rejects the promise in the same turn of the event loop, or never.
  const hidden = await Promise.race([commitError?.catch((error: Error) => error), setImmediate(undefined)]);
  const { message } = hidden ?? cause;
  const reason = freeBytes !== undefined && freeBytes < FULL_BYTES ? `No space left on device (${message})` : message;
  const advice = `check the disk of ${folder} and its free space, then start the node again`;
  return new SynodError('outcome-unknown', `the store cannot be written: ${reason}; ${advice}`, { cause });
}

function freeBytesOf(folder: string): number | undefined {
  try {
    return spaceOf(statfsSync(folder)).freeBytes;
  } catch {
    return undefined; // The disk is broken, or the folder is gone.
  }
}
