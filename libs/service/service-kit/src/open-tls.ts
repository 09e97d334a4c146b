import { type TlsFiles, TlsMaterial } from '@synod/rpc';
import { type Log, SynodError } from '@synod/runtime';
import { UsageError } from './usage-error';

/**
 * Opens the configured certificate files. The caller must close the result.
 * @throws {UsageError} if a file cannot be used; the message contains the name of the setting
 */
export function openTls(files: TlsFiles | undefined, log: Log): TlsMaterial | undefined {
  try {
    return files === undefined ? undefined : new TlsMaterial(files, log);
  } catch (error) {
    if (error instanceof SynodError) throw new UsageError(error.message);
    throw error;
  }
}
