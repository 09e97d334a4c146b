import { SynodError } from '../errors';

/**
 * Validates a relative path and splits it at `/`. Every `Disk` implementation uses this check, so no path can escape the data folder.
 *
 * Each component must be 1 to 255 bytes long, must not be `.` or `..`, and must not contain a backslash or NUL.
 * @throws {SynodError} `invalid-argument` if the path is invalid
 */
export function diskNameParts(name: string): string[] {
  const parts = name.split('/');
  if (!parts.every(isPart)) {
    throw new SynodError('invalid-argument', `not a name inside a data folder: ${JSON.stringify(name)}`);
  }
  return parts;
}

/** Splits a folder path into its components. Unlike `diskNameParts`, it accepts the empty path, which means the data folder itself. */
export function diskFolderParts(folder: string): string[] {
  return folder === '' ? [] : diskNameParts(folder);
}

function isPart(part: string): boolean {
  return part !== '' && part !== '.' && part !== '..' && Buffer.byteLength(part) <= 255 && !/[\\\0]/.test(part);
}
