import { lstat, mkdir, mkdtemp, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { type AllowedFolders, Confinement, isSystemError } from '@synod/files';
import { type AttemptId, type JobId, partName } from '@synod/mapreduce';
import { hideFromGit, scratchModeIn, syncFolder, SynodError } from '@synod/runtime';
import type { FileOutput } from './output';

/** Maximum number of characters that the staging folder's name copies from the output's name. Keeps the name within 255 bytes. */
const NAME_LENGTH_MAX = 40;
const RESULT = 'result';

/** Purpose of an output. A `result` gets its modes from the umask, and `scratch` data of a pipeline is private. */
export type OutputUse = 'result' | 'scratch';

/** Reports whether a folder's name is that of a staging folder, which contains the uncommitted files of a job. */
export function isStagingFolder(name: string): boolean {
  return /^\..+\.synod-[a-z0-9]+-[0-9a-f]+(\.\w+)?$/s.test(name);
}

/** Returns the folder beside a job's output in which each attempt writes a file with its own name. */
export function stagingFolderOf(output: string, job: JobId): string {
  const nameAt = output.lastIndexOf('/') + 1;
  const name = [...output.slice(nameAt)].slice(0, NAME_LENGTH_MAX).join('');
  return `${output.slice(0, nameAt)}.${name}.synod-${job}`;
}

/**
 * Local output folder of a job. Attempts write to a staging folder beside the output, and one rename publishes all parts.
 *
 *   out                            the output, after the job has succeeded
 *   .out.synod-<job>/<attempt>     the file of each attempt
 *   .out.synod-<job>/result        the committed parts, until the folder is renamed to `out`
 *
 * A new leader and a deposed leader may safely commit at the same time. Both read the same list of parts from the journal, and a commit
 * consists only of renames. Each rename succeeds only once, and the slower leader finds nothing left to move.
 */
export class OutputFolder implements FileOutput {
  private readonly parent: string;
  private readonly staging: string;
  private readonly result: string;
  private confinement: Promise<Confinement> | undefined;

  constructor(
    private readonly folder: string,
    job: JobId,
    private readonly use: OutputUse = 'result',
    private readonly allowed?: AllowedFolders,
  ) {
    this.parent = path.dirname(folder);
    this.staging = stagingFolderOf(folder, job);
    this.result = path.join(this.staging, RESULT);
  }

  /**
   * Checks that the output can be created. The check removes its own temporary files.
   * @throws {SynodError} `already-exists` if the output exists; `failed-precondition` if the output cannot be created
   */
  async probe(): Promise<void> {
    try {
      await this.refuseExisting();
      let above = this.parent;
      while (!(await exists(above))) above = path.dirname(above);
      // Permissions do not tell enough: even root cannot create a folder below /proc.
      const prefix = `${path.basename(this.staging)}.`;
      await this.inFolder(above, async (held) => rmdir(await mkdtemp(path.join(held, prefix))), this.staging);
    } catch (cause) {
      if (!isSystemError(cause)) throw cause;
      const [reason] = cause.message.split(',');
      throw new SynodError(
        'failed-precondition',
        `cannot create the output ${this.folder} (${reason}); choose another`,
        { cause },
      );
    }
  }

  /** Creates the staging folder if it is missing. @throws {SynodError} `already-exists` if the output exists */
  async prepare(): Promise<void> {
    await this.refuseExisting();
    await this.makeFolder(this.result);
    // The parent is the folder of one pipeline.
    if (this.use === 'scratch') await hideFromGit(this.parent);
  }

  /** Returns the output path of an attempt. */
  partFile(attempt: AttemptId): string {
    return path.join(this.staging, attempt);
  }

  /**
   * Publishes the output and makes it durable. Continues a commit that another master has begun or finished.
   * @param parts the successful attempt of each task, in order
   */
  async commit(parts: readonly AttemptId[], extension: string): Promise<void> {
    try {
      await this.inFolder(this.staging, async (staging) => {
        await this.inFolder(this.result, async (result) => {
          for (const [index, attempt] of parts.entries())
            await moveOnce(path.join(staging, attempt), path.join(result, partName(index) + extension));
          await syncFolder(result);
        });
        await this.refuseExisting();
        await this.inFolder(this.parent, (parent) =>
          rename(path.join(staging, RESULT), path.join(parent, path.basename(this.folder))),
        );
      });
    } catch (error) {
      if (!(await this.published(parts, extension))) throw error;
    }
    await this.inFolder(this.parent, syncFolder);
  }

  /** Removes the staging folder. */
  async release(): Promise<void> {
    const remove = async (parent: string): Promise<void> => {
      const staging = path.join(parent, path.basename(this.staging));
      // After a commit without failed attempts, the folder is empty.
      const wasEmpty = await rmdir(staging).then(
        () => true,
        () => false,
      );
      if (wasEmpty) return;
      // After the rename, no late attempt can add a file, and no late commit can publish a half-removed result.
      const removed = `${staging}.removed`;
      await rename(staging, removed).catch(ignore('ENOENT'));
      const confinement = await this.confinement;
      if (confinement === undefined) return rm(removed, { recursive: true, force: true, maxRetries: 3 });
      // A late commit that holds the staging folder does not notice its new name.
      if ((await lstat(removed).catch(ignore('ENOENT')))?.isDirectory() === true)
        await this.inFolder(removed, (held) => rename(path.join(held, RESULT), path.join(held, 'removed'))).catch(
          ignore('ENOENT'),
        );
      await confinement.removeTree(removed);
    };
    await this.inFolder(this.parent, remove, this.folder).catch(ignore('ENOENT'));
  }

  /** Reports whether this job's output has been published. The answer is reliable only until `release` is called. */
  async published([first]: readonly AttemptId[], extension: string): Promise<boolean> {
    if (!(await exists(this.result))) return (await exists(this.staging)) && exists(this.folder);
    // A deposed master's late `prepare` can create `result` again. The checks follow the first part in the order of its moves.
    if (first === undefined || (await exists(this.partFile(first)))) return false;
    const name = partName(0) + extension;
    return !(await exists(path.join(this.result, name))) && exists(path.join(this.folder, name));
  }

  /** Creates `result`, or a folder above it, durably. The recursive `mkdir` of Node.js would loop forever below /proc. */
  private async makeFolder(folder: string): Promise<void> {
    const parent = path.dirname(folder);
    if (parent === this.staging || !(await exists(parent))) await this.makeFolder(parent);
    const create = async (held: string): Promise<void> => {
      await mkdir(path.join(held, path.basename(folder)), await modeIn(held, this.use)).catch(ignore('EEXIST'));
      await syncFolder(held);
    };
    await this.inFolder(parent, create, this.result);
  }

  /** Runs an action that changes the entries of a folder. See `Confinement.at`. */
  private async inFolder(folder: string, action: (held: string) => Promise<void>, target = folder): Promise<void> {
    if (this.allowed === undefined) return action(folder);
    this.confinement ??= Confinement.of(this.allowed);
    return (await this.confinement).at(folder, (held) => action(held.toString()), target);
  }

  private async refuseExisting(): Promise<void> {
    if (await exists(this.folder))
      throw new SynodError('already-exists', `the output ${this.folder} exists; remove it or choose another`, {
        reason: 'output-exists',
      });
  }
}

async function modeIn(parent: string, use: OutputUse): Promise<number> {
  return use === 'scratch' ? scratchModeIn(parent) : 0o777;
}

async function moveOnce(from: string, to: string): Promise<void> {
  try {
    await rename(from, to);
  } catch (error) {
    if (!(await exists(to))) throw error;
  }
}

async function exists(file: string): Promise<boolean> {
  return (await lstat(file).catch(ignore('ENOENT'))) !== undefined;
}

function ignore(code: string): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
