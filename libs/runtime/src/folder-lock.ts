import { readFileSync } from 'node:fs';
import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import path from 'node:path';
import { SynodError } from './errors';

/** Lock on a folder, held until this process calls `release` or exits. */
export interface FolderLock {
  release(): Promise<void>;
}

/** Error for a folder that another running process has locked. */
export class FolderInUse extends SynodError {
  constructor(folder: string, holder: string) {
    super('failed-precondition', `${folder} is in use by ${holder}; stop it, or use another folder`);
  }
}

/**
 * Locks a folder against use by other processes, creating it if necessary.
 *
 * The lock file holds the owner's pid and start time. On Linux, the owner also binds an abstract socket named after the folder's inode.
 * Binding is atomic, so only one of two racing processes gets the lock.
 * @param name name of the lock file; locks with different names are independent
 * @throws {FolderInUse} if another running process holds the lock
 * @throws {SynodError} `failed-precondition` if the folder cannot be created
 */
export async function lockFolder(folder: string, name = 'synod.lock'): Promise<FolderLock> {
  await mkdir(folder, { recursive: true }).catch((error: Error) => {
    throw new SynodError(
      'failed-precondition',
      `cannot create the folder ${folder}: ${error.message}; use another folder`,
    );
  });
  const file = path.join(folder, name);
  const socket = process.platform === 'linux' ? await bindAbstract(folder, name) : undefined;
  const holder = await readHolder(file);
  // After a restart, a container often gives its process the same pid again. The pid in the file may therefore be that of the previous
  // process, which no longer holds the lock.
  const wasThisPid = socket !== undefined && holder?.pid === process.pid;
  if (socket === 'taken' || (holder !== undefined && !wasThisPid && isAlive(holder))) {
    if (socket !== 'taken') await closed(socket);
    throw new FolderInUse(folder, holder === undefined ? 'another process' : `process ${holder.pid}`);
  }
  await writeFile(file, `${process.pid} ${startTimeOf(process.pid) ?? ''}\n`);
  return {
    release: async () => {
      await rm(file, { force: true });
      await closed(socket);
    },
  };
}

/** Returns the id of the running process that holds a lock; undefined if no process does. */
export async function lockHolder(folder: string, name: string): Promise<number | undefined> {
  const holder = await readHolder(path.join(folder, name));
  return holder !== undefined && isAlive(holder) ? holder.pid : undefined;
}

interface Holder {
  readonly pid: number;
  /** Start time of the process, in clock ticks of the kernel. Empty if the system does not report it. */
  readonly startTime: string;
}

async function readHolder(file: string): Promise<Holder | undefined> {
  const text = await readFile(file, 'utf8').catch(() => '');
  const [pid = '', startTime = ''] = text.trim().split(' ');
  return pid === '' ? undefined : { pid: Number(pid), startTime };
}

function isAlive({ pid, startTime }: Holder): boolean {
  if (startTime !== '') return startTimeOf(pid) === startTime;
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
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

async function bindAbstract(folder: string, name: string): Promise<Server | 'taken'> {
  const { dev, ino } = await stat(folder);
  const server = createServer((connection) => connection.destroy());
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve('taken');
      else reject(error);
    });
    server.listen({ path: `\0synod ${dev} ${ino} ${name}` }, () => {
      server.unref();
      resolve(server);
    });
  });
}

async function closed(server: Server | undefined): Promise<void> {
  await new Promise<void>((resolve) => (server === undefined ? resolve() : server.close(() => resolve())));
}
