import { createHash } from 'node:crypto';
import { type ErrorKind, SynodError } from '@synod/runtime';

/** Place of a backup: the operations that both a disk and object storage offer. Reading a missing file fails with the code `ENOENT`. */
export interface BackupFolder {
  /** Returns files in the order of their names. A file that is written or removed meanwhile may be left out. */
  list(range: NameRange): Promise<ListedFile[]>;
  read(name: string): Promise<Buffer>;
  /** Reads a file that may not fit in memory. */
  stream(name: string): AsyncIterable<Buffer>;
  /** Writes a file durably. The name appears only with the whole contents. After a success, the caller may reuse the buffer. */
  write(name: string, contents: Contents): Promise<void>;
  /** Removes a file, if it exists. A power failure may bring it back. */
  remove(name: string): Promise<void>;
}

export type Contents = Buffer | AsyncIterable<Buffer>;

/** First `limit` names that have a prefix and lie strictly between two bounds. */
export interface NameRange {
  readonly prefix?: string | undefined;
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly limit?: number | undefined;
}

export interface ListedFile {
  readonly name: string;
  readonly bytes: number;
}

/** End of the name under which a disk holds a file until it is whole. */
export const UNFINISHED = '.tmp';
/** Size of the pieces of `stream`. */
export const PIECE_BYTES = 8 << 20;

/** Names that file systems, file servers and desktops put into an empty volume. */
export const VOLUME_FILE =
  /^(lost\+found|System Volume Information|\$RECYCLE\.BIN|desktop\.ini|Thumbs\.db|@eaDir|#recycle|a?quota\.\w+|[.~#]snapshots?|\.(zfs|snap|DS_Store|fseventsd|Spotlight-V100|TemporaryItems|Trash.*|nfs\w+|_.*|(git)?keep))$/i;

/** Error for a file that is missing, damaged or unreadable. In a followed folder, other files may stand in for it. */
export class BadFile extends SynodError {
  constructor(
    readonly file: string,
    /** Rest of a sentence about the file, such as `is missing`. */
    readonly problem: string,
    kind: ErrorKind = 'corrupt',
  ) {
    const advice = kind === 'corrupt' ? '; copy the folder again, or make a new backup with "synod backup save"' : '';
    super(kind, `the backup is unusable: ${file} ${problem}${advice}`);
  }
}

export class MissingFile extends BadFile {
  constructor(file: string) {
    super(file, 'is missing');
  }
}

export function isInRange(name: string, { prefix = '', after = '', before }: NameRange): boolean {
  return name.startsWith(prefix) && name > after && (before === undefined || name < before);
}

/** Reports whether a folder has no files besides those of its volume. */
export async function isEmpty(folder: BackupFolder): Promise<boolean> {
  return (await folder.list({ limit: 100 })).every(({ name }) => VOLUME_FILE.test(name));
}

/** Returns the files whose names have a prefix, as a folder of their own. */
export function withPrefix(folder: BackupFolder, start: string): BackupFolder {
  return {
    list: async ({ prefix = '', after, before, limit }) => {
      const range = { prefix: start + prefix, after: after && start + after, before: before && start + before, limit };
      return (await folder.list(range)).map(({ name, bytes }) => ({ name: name.slice(start.length), bytes }));
    },
    read: (name) => folder.read(start + name),
    stream: (name) => folder.stream(start + name),
    write: (name, contents) => folder.write(start + name, contents),
    remove: (name) => folder.remove(start + name),
  };
}

/** @throws {BadFile} if the file is missing or unreadable */
export function readFile(folder: BackupFolder, name: string): Promise<Buffer> {
  return folder.read(name).catch((error: unknown) => {
    throw unreadable(name, error);
  });
}

/** Converts the error of a failed read. */
export function unreadable(name: string, error: unknown): BadFile {
  if (isMissing(error)) return new MissingFile(name);
  const kind = error instanceof SynodError ? error.kind : 'failed-precondition';
  return new BadFile(name, `cannot be read (${(error as Error).message})`, kind);
}

export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}

export function sha256(data: Buffer | string): string {
  return createHash('sha256').update(data).digest('hex');
}
