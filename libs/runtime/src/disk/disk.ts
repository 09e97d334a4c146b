/**
 * Interface to the data folder of a node.
 *
 * Names are relative to the data folder, with `/` between parts. `diskNameParts` defines the valid names; calls with other names reject
 * with `invalid-argument`. For `list`, `makeFolder` and `syncDirectory`, the empty name means the data folder itself.
 *
 * A change is durable only after a sync. `DiskFile.sync` makes the contents of a file durable. `syncDirectory` makes the names of the files
 * and folders directly inside a folder durable.
 *
 * Every call may reject with the `NodeJS.ErrnoException` of the operating system (`ENOSPC`, `EIO`, `ENOENT` …).
 */
export interface Disk {
  /**
   * Opens a file for reading and writing. Rejects with `ENOENT` if the file is missing, unless `create` is true. Always rejects with
   * `ENOENT` if the parent folder is missing.
   */
  open(name: string, options?: OpenOptions): Promise<DiskFile>;
  /**
   * Returns the names of the files and folders directly inside a folder, in byte order. Returns an empty list if the folder does not exist.
   */
  list(folder: string): Promise<string[]>;
  /**
   * Creates a folder and its parents. Does nothing if the folder exists. To make a new folder durable, call `syncDirectory` on its parent.
   */
  makeFolder(folder: string): Promise<void>;
  /** Removes a file. Rejects with `ENOENT` if the file is missing. */
  remove(name: string): Promise<void>;
  /** Renames a file atomically. An existing file with the new name is replaced. Rejects with `ENOENT` if the file `from` is missing. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Makes the directory entries of `folder` durable. Until this call succeeds, a power failure can undo the creation, removal or renaming
   * of an entry.
   */
  syncDirectory(folder: string): Promise<void>;
}

export interface OpenOptions {
  readonly create?: boolean;
  /** Whether to open the file for reading only, as a read-only file system requires. */
  readonly readOnly?: boolean;
  /** Whether a read-only file may give up its descriptor between reads, so that any number can be open. It must keep its name meanwhile. */
  readonly pooled?: boolean;
  /** Whether each write is durable on completion, without a `sync`. On Linux this uses O_DSYNC, which saves a system call. */
  readonly durable?: boolean;
}

/** Open file of a `Disk`. Offsets and lengths are in bytes. Several `DiskFile` objects for the same file always show the same contents. */
export interface DiskFile {
  size(): Promise<number>;
  /** Reads `length` bytes from `offset`, or fewer at the end of the file. The caller may keep and change the returned buffer. */
  read(offset: number, length: number): Promise<Buffer>;
  /**
   * Fills `target` from `offset`, and blocks the event loop meanwhile. Meant for small reads that the page cache mostly answers.
   * @returns the number of bytes read, which is smaller than `target` only at the end of the file
   */
  readInto(offset: number, target: Uint8Array): number;
  /**
   * Writes all of `bytes` at `offset`, and makes the file longer if needed. If the file ended before `offset`, the gap contains zeros. The
   * caller must not change `bytes` until the promise settles. If the promise rejects, some of the bytes may have been written.
   */
  write(offset: number, bytes: Uint8Array): Promise<void>;
  /** Sets the size of the file to `size` bytes. Removes bytes at the end, or adds zeros. */
  truncate(size: number): Promise<void>;
  /**
   * Makes all earlier writes durable (fdatasync). If `sync` rejects, the caller must stop the process and never call `sync` again. A second
   * call could succeed although the earlier writes are lost (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
   */
  sync(): Promise<void>;
  /** Closes the file without syncing it. All later calls on this file reject. */
  close(): Promise<void>;
}
