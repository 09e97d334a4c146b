/** Absolute path, or a URL such as `s3://bucket/key`. Bytes are allowed, because a file name need not be valid UTF-8. */
export type Path = Buffer | string;

/** Port to the places that hold files: local folders and object storage. */
export interface FileSystem {
  /** Describes the file or folder at a path, or returns undefined if there is none. Follows symbolic links. */
  stat(path: Path): Promise<FileInfo | undefined>;
  /**
   * Returns the direct entries of a folder, in any order. The path ends with a slash.
   * @param prefix start of the wanted names
   */
  list(folder: Path, signal?: AbortSignal, prefix?: string): Promise<Entry[]>;
  /**
   * Yields pages of all files below a folder whose relative path has a prefix. The name of an entry is that path. Returns undefined where
   * this is no cheaper than listing each folder.
   */
  listBelow?(folder: Path, prefix: string, signal?: AbortSignal): AsyncIterable<Entry[]> | undefined;
  /** Returns a stamp that stays valid while the file only grows, as a log does. May read the end of the file. */
  growingStamp(path: Path, info: FileInfo): Promise<string>;
  /** Opens a file for reading. @param stamp version of the file to read; the default is the current version */
  open(path: Path, stamp?: string): Promise<Source>;
  /**
   * Creates a file in an existing folder. The caller chooses a name that nobody else writes.
   * @param spool path of a local temporary file, in which a remote sink keeps the bytes until `finish`
   */
  create(path: Path, spool: string): Sink;
  /** Returns a path by which a library may open a local file itself. Absent if the file's own path is as good. */
  hold?(path: Path): HeldPath;
}

/** Path that leads to one file or folder until it is closed, whatever happens to the names. */
export interface HeldPath {
  readonly path: Buffer;
  close(): void;
}

export interface FileInfo {
  readonly kind: 'file' | 'folder' | 'other';
  readonly size: number;
  readonly modifiedMs: number;
  /** Short text that identifies this version of the file. Begins with the size. */
  readonly stamp: string;
}

export interface Entry {
  readonly name: Buffer;
  readonly kind: FileInfo['kind'] | 'link';
  /** Description of the entry, if the listing has it. Saves a call of `stat`. */
  readonly info?: FileInfo;
}

/** One version of a file, open for reading. No read goes beyond `size`. */
export interface Source {
  readonly size: number;
  /**
   * Fills a buffer, and returns the number of bytes read, which is smaller only at the end of the file. Calls must not overlap.
   * @param until offset up to which the caller expects to read on. Object storage serves all these reads from one request.
   */
  read(offset: number, into: Uint8Array, until?: number): Promise<number>;
  /** Returns the bytes from `start` (included) to `end` (excluded) in a buffer of their own. Calls may overlap. */
  slice(start: number, end: number): Promise<Buffer<ArrayBuffer>>;
  /**
   * Compares the file with its stamp. A local file can change under a reader, so check before and after reading. An object is always
   * intact, because a read of another version fails.
   */
  state(): FileState;
  close(): void;
}

/** Result of comparing a file with its stamp. A file that has only grown is intact, unless the stamped part ended in the middle of a line. */
export type FileState = 'intact' | 'grown-mid-line' | 'changed';

/** New file, open for writing. */
export interface Sink {
  /** Appends bytes. The caller may reuse the buffer. Each call is a system call, so collect small pieces first. */
  write(bytes: Uint8Array): void;
  /** Makes the whole file durable. */
  finish(): Promise<void>;
  /** Releases the sink after success or failure. */
  close(): void;
}
