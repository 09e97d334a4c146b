// The masters keep a job's side files in a comment at the end of its bundle. The files thus share the bundle's hash, its place in the
// journal and its way to the workers, and a retry sees the same contents.
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { SynodError } from '@synod/runtime';

/** Maximum size of all side files of a job. */
export const SIDE_FILES_BYTES_MAX = 4 * 2 ** 20;
const MARK = '\n// side files: ';

/** Side file on its way to the workers. */
export interface PackedFile {
  /** Name by which the job knows the file. */
  readonly name: string;
  /** Name of the file on the submitter's machine, without folders. The extension decides the format of the records. */
  readonly fileName: string;
  readonly content: Uint8Array;
}

/**
 * Reads the side files of a job.
 * @param declared paths in the job's definition
 * @param given paths that the submitter has chosen instead
 * @throws {SynodError} `invalid-argument` if a name is unknown, a file is unreadable, or the files are too large
 */
export function readSideFiles(
  declared: Readonly<Record<string, string>>,
  given: Readonly<Record<string, string>>,
): PackedFile[] {
  const unknown = Object.keys(given).find((name) => !Object.hasOwn(declared, name));
  if (unknown !== undefined) {
    const names = Object.keys(declared).join(', ');
    const known = names === '' ? 'it declares none in job.sideFiles' : `its side files are ${names}`;
    throw new SynodError('invalid-argument', `the job has no side file ${unknown}; ${known}`);
  }
  let bytes = 0;
  return Object.entries({ ...declared, ...given }).map(([name, file]) => {
    try {
      checkSideFileBytes(bytes + statSync(file).size);
      const content = readFileSync(file);
      checkSideFileBytes((bytes += content.length));
      return { name, fileName: path.basename(file), content };
    } catch (cause) {
      const message = `cannot read the side file ${name}: ${(cause as Error).message}`;
      throw new SynodError('invalid-argument', message, { cause });
    }
  });
}

/** @throws {SynodError} `invalid-argument` if the files are too large */
export function withSideFiles(bundle: Buffer, files: readonly PackedFile[]): Buffer {
  if (files.length === 0) return bundle;
  checkSideFileBytes(files.reduce((sum, { content }) => sum + content.length, 0));
  const packed = files.map(({ name, fileName, content }) =>
    [name, fileName, content].map((part) => Buffer.from(part).toString('base64')).join(','),
  );
  return Buffer.concat([bundle, Buffer.from(MARK + packed.join(' '))]);
}

/** Returns the files that `withSideFiles` has added to a bundle. The bundle must have some. */
export function sideFilesIn(bundle: Buffer): PackedFile[] {
  const packed = bundle.toString('latin1', bundle.lastIndexOf(MARK) + MARK.length).split(' ');
  return packed.map((file) => {
    const [name, fileName, content] = file.split(',').map((part) => Buffer.from(part, 'base64'));
    return { name: String(name), fileName: String(fileName), content: content as Buffer };
  });
}

function checkSideFileBytes(bytes: number): void {
  if (bytes <= SIDE_FILES_BYTES_MAX) return;
  throw new SynodError(
    'invalid-argument',
    `side files may have ${SIDE_FILES_BYTES_MAX / 2 ** 20} MiB in all; make a larger file one of the job's inputs`,
  );
}
