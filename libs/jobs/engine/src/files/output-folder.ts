import { randomBytes } from 'node:crypto';
import { lstat, mkdir, mkdtemp, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { confinedFiles, Confinement, type FileSystem, isSystemError, localFiles } from '@synod/files';
import type { AttemptId, JobId } from '@synod/mapreduce';
import { hideFromGit, loadNative, scratchModeIn, syncFolder, SynodError } from '@synod/runtime';
import { MANIFEST, readManifest } from '../manifest/output-manifest';
import { folderAndName } from '../manifest/part-names';
import { outputExists, refuseForeignFiles } from './earlier-output';
import type { FileOutput, OutputOptions, OutputSettings } from './output';
import { manifestFor, partFileName, planParts } from './publication';

/** Maximum number of characters that the staging folder's name copies from the output's name. Keeps the name within 255 bytes. */
const NAME_LENGTH_MAX = 40;
const RESULT = 'result';
/** Start of the name that one call of `commit` gives to the result, before it exchanges the result for the earlier output. */
const TAKEN = 'taken-';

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
 *
 * A result replaces an earlier output by an exchange of the two folders. A second exchange would undo the first. So a commit first renames
 * the result to `taken-<random>`, which makes the exchange of any other commit fail, and then looks which of the two outputs it has taken.
 */
export class OutputFolder implements FileOutput {
  private readonly parent: string;
  private readonly staging: string;
  private readonly result: string;
  private confinement: Promise<Confinement> | undefined;

  constructor(
    private readonly folder: string,
    private readonly job: JobId,
    private readonly options: OutputOptions = {},
  ) {
    this.parent = path.dirname(folder);
    this.staging = stagingFolderOf(folder, job);
    this.result = path.join(this.staging, RESULT);
  }

  /**
   * Checks that the output can be created. The check removes its own temporary files.
   * @throws {SynodError} `already-exists` if the place is taken; `failed-precondition` if the output cannot be created
   */
  async probe(): Promise<void> {
    try {
      await this.refuseTaken();
      let above = this.parent;
      while (!(await exists(above))) above = path.dirname(above);
      // Permissions do not tell enough: even root cannot create a folder below /proc.
      const prefix = `${path.basename(this.staging)}.`;
      await this.inFolder(above, (held) => this.tryFolders(path.join(held, prefix)), this.staging);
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

  /** Creates the staging folder if it is missing. @throws {SynodError} `already-exists` if the place is taken */
  async prepare(): Promise<void> {
    await this.refuseTaken();
    await this.makeFolder(this.result);
    // The parent is the folder of one pipeline.
    if (this.options.use === 'scratch') await hideFromGit(this.parent);
  }

  /** Returns the output path of an attempt. */
  partFile(attempt: AttemptId): string {
    return path.join(this.staging, attempt);
  }

  /**
   * Publishes the output and makes it durable. Continues a commit that another master has begun or finished.
   * @param parts the successful attempt of each task, in order
   */
  async commit(parts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    try {
      await this.inFolder(this.staging, (staging) =>
        this.options.replace === true ? this.replace(staging, parts, settings) : this.create(staging, parts, settings),
      );
    } catch (error) {
      if (!(await this.published(parts, settings))) throw error;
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
        await this.inFolder(removed, withdrawResult).catch(ignore('ENOENT'));
      await confinement.removeTree(removed);
    };
    await this.inFolder(this.parent, remove, this.folder).catch(ignore('ENOENT'));
  }

  /** Reports whether this job's output has been published. The answer is reliable only until `release` is called. */
  async published([first]: readonly AttemptId[], settings: OutputSettings): Promise<boolean> {
    if (await this.isOwn(this.folder).catch(() => false)) return true;
    if (this.options.replace === true || settings.outputTable?.partitionBy !== undefined) return false;
    if (!(await exists(this.result))) return (await exists(this.staging)) && exists(this.folder);
    // A deposed master's late `prepare` can create `result` again. The checks follow the first part in the order of its moves.
    if (first === undefined || (await exists(this.partFile(first)))) return false;
    const name = partFileName(0, settings);
    return !(await exists(path.join(this.result, name))) && exists(path.join(this.folder, name));
  }

  /** @param staging held path of the staging folder */
  private async create(staging: string, attempts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    await this.assemble(staging, attempts, settings);
    await this.refuseTaken();
    await this.moveToOutput(path.join(staging, RESULT), rename);
  }

  private async replace(staging: string, attempts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    const own = TAKEN + randomBytes(8).toString('hex');
    const takenName = async (): Promise<string | undefined> =>
      (await readdir(staging)).find((name) => name.startsWith(TAKEN));
    const earlier = await takenName();
    try {
      if (earlier === undefined) await this.assemble(staging, attempts, settings);
      await rename(path.join(staging, earlier ?? RESULT), path.join(staging, own));
      if (await this.isOwn(path.join(this.staging, own))) {
        await this.refuseTaken();
        await this.moveToOutput(path.join(staging, own), (await exists(this.folder)) ? exchange : rename);
        await syncFolder(staging);
      } else if (!(await exists(path.join(staging, own)))) {
        throw new SynodError('unavailable', `another master is publishing ${this.folder}`);
      }
    } catch (cause) {
      const now = await takenName();
      if (now === earlier || now === own) throw cause;
      throw new SynodError('unavailable', `another master is publishing ${this.folder}`, { cause });
    }
  }

  /** Moves the files of the successful attempts into `result`, and adds the manifest. */
  private async assemble(staging: string, attempts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    const plan = await planParts(await this.files(), this.staging, attempts, settings);
    const sizes = new Map<string, number>();
    for (const [partition, parts] of Map.groupBy(plan.parts, ({ name }) => folderAndName(name)[0])) {
      const folder = await this.makePartition(partition);
      await this.inFolder(folder, async (held) => {
        for (const { staged, name } of parts) {
          const file = path.join(held, path.basename(name));
          await moveOnce(path.join(staging, staged), file);
          sizes.set(name, (await lstat(file)).size);
        }
        await syncFolder(held);
      });
    }
    // Pairs and lines need no description, so that `cat out/*` prints nothing else. An exchange must know whose output it has.
    if (plan.description === undefined && this.options.replace !== true) return;
    const draft = path.join(staging, `manifest-${randomBytes(8).toString('hex')}`);
    await writeDurably(
      draft,
      manifestFor(this.job, plan, ({ name }) => sizes.get(name)!),
    );
    await this.inFolder(this.result, async (result) => {
      if (!(await exists(path.join(result, MANIFEST)))) await rename(draft, path.join(result, MANIFEST));
      await syncFolder(result);
    });
  }

  /** Creates the folders of a partition, but never `result`, and returns the path of the deepest. */
  private async makePartition(partition: string): Promise<string> {
    let folder = this.result;
    for (const name of partition.split('/').slice(0, -1)) {
      await this.inFolder(folder, (held) => this.makeIn(held, name));
      folder = path.join(folder, name);
    }
    return folder;
  }

  private moveToOutput(from: string, move: (from: string, to: string) => Promise<void>): Promise<void> {
    return this.inFolder(this.parent, (parent) => move(from, path.join(parent, path.basename(this.folder))));
  }

  /** Reports whether a folder has the manifest of this job. */
  private async isOwn(folder: string): Promise<boolean> {
    return (await readManifest(await this.files(), `${folder}/`))?.job === this.job;
  }

  /** Creates and removes a folder. Also tries an exchange of two folders, if the output needs one. */
  private async tryFolders(prefix: string): Promise<void> {
    const trials = [await mkdtemp(prefix)];
    try {
      if (this.options.replace !== true) return;
      trials.push(await mkdtemp(prefix));
      await exchange(trials[0]!, trials[1]!);
    } finally {
      for (const trial of trials) await rmdir(trial);
    }
  }

  /** Creates `result`, or a folder above it, durably. The recursive `mkdir` of Node.js would loop forever below /proc. */
  private async makeFolder(folder: string): Promise<void> {
    const parent = path.dirname(folder);
    if (parent === this.staging || !(await exists(parent))) await this.makeFolder(parent);
    await this.inFolder(parent, (held) => this.makeIn(held, path.basename(folder)), this.result);
  }

  private async makeIn(held: string, name: string): Promise<void> {
    const mode = this.options.use === 'scratch' ? await scratchModeIn(held) : 0o777;
    await mkdir(path.join(held, name), mode).catch(ignore('EEXIST'));
    await syncFolder(held);
  }

  /** Runs an action that changes the entries of a folder. See `Confinement.at`. */
  private async inFolder(folder: string, action: (held: string) => Promise<void>, target = folder): Promise<void> {
    const { allowed } = this.options;
    if (allowed === undefined) return action(folder);
    this.confinement ??= Confinement.of(allowed);
    return (await this.confinement).at(folder, (held) => action(held.toString()), target);
  }

  private async files(): Promise<FileSystem> {
    const { allowed } = this.options;
    return allowed === undefined ? localFiles : confinedFiles(localFiles, allowed);
  }

  private async refuseTaken(): Promise<void> {
    const found = await lstat(this.folder).catch(ignore('ENOENT'));
    if (found === undefined) return;
    if (this.options.replace !== true) throw outputExists(this.folder);
    await refuseForeignFiles(await this.files(), this.folder, found.isDirectory() ? 'folder' : 'other');
  }
}

/** Exchanges two folders in one step. */
async function exchange(first: string, second: string): Promise<void> {
  const { swap } = loadNative<{ swap: (first: string, second: string) => Promise<void> }>(
    'fs-native-extensions',
    'replaces an output folder',
    // An application's bundler must not follow this import.
    () => createRequire(__filename)('fs-native-extensions'),
  );
  await swap(first, second).catch((cause: NodeJS.ErrnoException) => {
    if (!['EINVAL', 'ENOSYS', 'ENOTSUP'].includes(cause.code ?? '')) throw cause;
    throw new SynodError(
      'failed-precondition',
      'the file system of the output cannot exchange two folders in one step, which replace needs; put {time} into the name, or write to S3',
      { cause },
    );
  });
}

/** Renames the result in a staging folder, whichever name it has, so that no commit finds it. */
async function withdrawResult(staging: string): Promise<void> {
  for (;;) {
    const name = (await readdir(staging)).find((it) => it === RESULT || it.startsWith(TAKEN));
    if (name === undefined) return;
    const removed = `removed-${randomBytes(8).toString('hex')}`;
    await rename(path.join(staging, name), path.join(staging, removed)).catch(ignore('ENOENT'));
  }
}

async function writeDurably(file: string, bytes: Uint8Array): Promise<void> {
  const sink = localFiles.create(file, '');
  try {
    sink.write(bytes);
    await sink.finish();
  } finally {
    sink.close();
  }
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
