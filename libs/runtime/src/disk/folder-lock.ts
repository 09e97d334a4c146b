import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { SynodError } from '../errors';
import { tryLockFile } from './file-lock';
import { PRIVATE_FILE, PRIVATE_FOLDER } from './private-files';

/** Number of attempts to lock a file. `lockHolder` holds a shared lock for a moment, which must not make a start fail. */
const ATTEMPTS = 10;
const RETRY_MS = 20;
/** Third field of a lock file whose writer holds a lock of the file system. Releases 0.1.0 and 0.2.0 wrote two fields. */
const LOCKED = 'locked';

/** Lock on a folder, held until this process calls `release` or exits. */
export interface FolderLock {
  release(): Promise<void>;
}

/** Running process that holds the lock of a folder. */
export interface LockHolder {
  /** Id of the process; undefined if this process cannot see it, for example because it runs in another container. */
  readonly pid: number | undefined;
}

/** Error for a folder that another running process has locked. */
export class FolderInUse extends SynodError {
  constructor(folder: string, { pid }: LockHolder) {
    const holder = pid === undefined ? 'another process, possibly in another container' : `process ${pid}`;
    super('failed-precondition', `${folder} is in use by ${holder}; stop it, or use another folder`);
  }
}

/**
 * Locks a folder against use by other processes, creating it if necessary.
 *
 * The lock is a lock of the file system on a file in the folder, so it also excludes other containers that mount the folder. The file holds
 * the owner's pid and start time.
 * @param name name of the lock file; locks with different names are independent
 * @throws {FolderInUse} if another running process holds the lock
 * @throws {SynodError} `failed-precondition` if the folder cannot be created or locked
 */
export async function lockFolder(folder: string, name = 'synod.lock'): Promise<FolderLock> {
  await mkdir(folder, PRIVATE_FOLDER).catch((error: Error) => {
    throw new SynodError(
      'failed-precondition',
      `cannot create the folder ${folder}: ${error.message}; use another folder`,
    );
  });
  const file = path.join(folder, name);
  let descriptor: number | undefined;
  try {
    descriptor = await openLocked(file);
    const record = await readRecord(file);
    // After a restart, a container often gives its process the same pid again. The pid in the file may therefore be that of the previous
    // process, which no longer holds the lock.
    const wasThisPid = record?.pid === process.pid;
    if (descriptor === undefined || (!wasThisPid && isOfOlderRelease(record)))
      throw new FolderInUse(folder, holderOf(record));
    // Overwrite first, and truncate afterwards. On a full disk, the old block is the only space that there is.
    ftruncateSync(descriptor, writeSync(descriptor, `${process.pid} ${startTimeOf(process.pid) ?? ''} ${LOCKED}\n`, 0));
  } catch (error) {
    if (descriptor !== undefined) closeSync(descriptor);
    throw error instanceof SynodError ? error : cannotLock(file, error);
  }
  const held = descriptor;
  let released: Promise<void> | undefined;
  return { release: () => (released ??= Promise.resolve().then(() => unlock(file, held))) };
}

/**
 * Returns the running process that holds a lock; undefined if no process does. Changes nothing, and works on a read-only file system.
 * @throws {SynodError} `failed-precondition` if the lock file exists, but cannot be read or tested
 */
export async function lockHolder(folder: string, name: string): Promise<LockHolder | undefined> {
  const file = path.join(folder, name);
  const locked = isLocked(file);
  const record = await readRecord(file);
  return locked || isOfOlderRelease(record) ? holderOf(record) : undefined;
}

/**
 * Opens and locks a lock file. Returns a plain descriptor, because the garbage collector would close a `FileHandle`.
 * @returns undefined if another open file has the lock
 */
async function openLocked(file: string): Promise<number | undefined> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (attempt > 0) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    const descriptor = openSync(file, constants.O_RDWR | constants.O_CREAT, PRIVATE_FILE.mode);
    let isHeld = false;
    try {
      // The previous owner may have removed the file after this process opened it. A lock on a removed file excludes nobody.
      isHeld = tryLockFile(descriptor, 'exclusive') && isAt(file, descriptor);
      if (isHeld) return descriptor;
    } finally {
      if (!isHeld) closeSync(descriptor);
    }
  }
  return undefined;
}

function unlock(file: string, descriptor: number): void {
  try {
    // Remove the file while it is still locked. If the folder was replaced meanwhile, the path belongs to another owner.
    if (isAt(file, descriptor)) rmSync(file, { force: true });
  } finally {
    closeSync(descriptor);
  }
}

function isLocked(file: string): boolean {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, 'r');
    return !tryLockFile(descriptor, 'shared');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw cannotLock(file, error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Reports whether a path still names an open file. */
function isAt(file: string, descriptor: number): boolean {
  const named = statSync(file, { bigint: true, throwIfNoEntry: false });
  const open = fstatSync(descriptor, { bigint: true });
  return named?.dev === open.dev && named.ino === open.ino;
}

function cannotLock(file: string, cause: unknown): SynodError {
  const [reason] = (cause as Error).message.split('\n');
  return new SynodError('failed-precondition', `cannot lock ${file}: ${reason}`, { cause });
}

/** Contents of a lock file. */
interface LockRecord {
  readonly pid: number;
  /** Start time of the process, in clock ticks of the kernel. Empty if the system does not report it. */
  readonly startTime: string;
  /** Whether the writer took a lock of the file system. That lock alone then shows whether the writer still runs. */
  readonly locked: boolean;
}

async function readRecord(file: string): Promise<LockRecord | undefined> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const [pid = '', startTime = '', mark] = text.trim().split(' ');
  return /^[1-9]\d*$/.test(pid) ? { pid: Number(pid), startTime, locked: mark === LOCKED } : undefined;
}

/**
 * Reports whether a running process of release 0.1.0 or 0.2.0 wrote the record. Those take no lock of the file system, so a migration
 * would otherwise delete the store of a running node. The check lies here, because `lockFolder` overwrites the record.
 */
function isOfOlderRelease(record: LockRecord | undefined): boolean {
  return record !== undefined && !record.locked && isAlive(record);
}

function holderOf(record: LockRecord | undefined): LockHolder {
  return { pid: record !== undefined && isAlive(record) ? record.pid : undefined };
}

function isAlive({ pid, startTime }: LockRecord): boolean {
  if (startTime !== '') return startTimeOf(pid) === startTime;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // A process of another user may not be signalled, but it runs.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** Returns a process's start time in kernel clock ticks. Returns undefined if the process has exited or /proc is unavailable. */
function startTimeOf(pid: number): string | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The text starts with the pid, followed by the command name in brackets. The command name may contain spaces, so split only the text
    // after the last closing bracket.
    return text.slice(text.lastIndexOf(')') + 2).split(' ')[19];
  } catch {
    return undefined;
  }
}
