// Invariant `job-files-stay-in-job-folders`. Whoever can write into a job folder can replace any name in it by a link, at any time. So a
// process takes three steps for each use of a path:
//   1. hold    opens the path with O_PATH, which neither reads nor blocks
//   2. check   asks the kernel where the descriptor lies
//   3. use     acts on /proc/self/fd/N, which leads to that very file or folder
// A system without /proc resolves the path just before its use. That leaves a short race.
import { closeSync, constants, existsSync, open, openSync, readlinkSync, realpathSync } from 'node:fs';
import { readdir, rm, rmdir, unlink } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { SynodError } from '@synod/runtime';
import type { HeldPath, Path } from '../file-system';
import { isSystemError } from '../transient';
import { type AllowedFolders, bytesOf, type RealPath, realPathOf, ruleOf, textOf } from './allowed-folders';

/** Flag of Linux that `fs.constants` lacks. */
const O_PATH = 0o10000000;
const DESCRIPTORS = '/proc/self/fd';

/** Keeps the local files of one job within its folders. */
export class Confinement {
  private readonly canHold = process.platform === 'linux' && existsSync(DESCRIPTORS);

  static async of(folders: AllowedFolders): Promise<Confinement> {
    return new Confinement(await ruleOf(folders));
  }

  private constructor(private readonly rule: (file: RealPath) => boolean) {}

  /** Reports whether a path is allowed at this moment. The path need not exist. */
  async allows(file: Path): Promise<boolean> {
    return this.rule(await realPathOf(file));
  }

  /**
   * Runs an action on a path that no later link can divert. Its errors name the given path.
   * @param target path below `place` that must be allowed in its stead. A job may create its own job folder, whose parent is not allowed.
   * @throws {SynodError} `permission-denied`
   */
  async at<T>(place: Path, action: (held: Buffer) => Promise<T>, target: Path = place): Promise<T> {
    const descriptor = this.canHold ? await promisify(open)(place, O_PATH) : undefined;
    const held = this.checked(place, descriptor, target);
    try {
      return await action(held.path);
    } catch (error) {
      throw naming(place, held, error);
    } finally {
      held.close();
    }
  }

  /** Returns a path that no later link can divert, until it is closed. @throws {SynodError} `permission-denied` */
  hold(place: Path): HeldPath {
    return this.checked(place, this.canHold ? openSync(place, O_PATH) : undefined, place);
  }

  /** Removes an entry of a held folder, with all that lies below it. Unlike `rm`, enters no folder that becomes a link meanwhile. */
  async removeTree(entry: Path): Promise<void> {
    if (!this.canHold) return rm(entry, { recursive: true, force: true, maxRetries: 3 });
    try {
      await unlink(entry).catch(async (error: NodeJS.ErrnoException) => {
        if (error.code !== 'EISDIR' && error.code !== 'EPERM') throw error;
        await this.empty(entry);
        // A late attempt may have added its file.
        await rmdir(entry).catch(() => this.empty(entry).then(() => rmdir(entry)));
      });
    } catch (error) {
      if (!isSystemError(error) || error.code !== 'ENOENT') throw error;
    }
  }

  private async empty(folder: Path): Promise<void> {
    const descriptor = await promisify(open)(folder, O_PATH | constants.O_NOFOLLOW | constants.O_DIRECTORY);
    const held = this.checked(folder, descriptor, folder);
    try {
      for (const name of await readdir(held.path, 'latin1'))
        await this.removeTree(bytesOf(path.join(textOf(held.path), name)));
    } finally {
      held.close();
    }
  }

  private checked(place: Path, descriptor: number | undefined, target: Path): HeldPath {
    let isOpen = true;
    const close = (): void => {
      if (isOpen && descriptor !== undefined) closeSync(descriptor);
      isOpen = false;
    };
    try {
      const link = descriptor === undefined ? undefined : `${DESCRIPTORS}/${descriptor}`;
      const real = link === undefined ? realpathSync.native(place, 'latin1') : readlinkSync(link, 'latin1');
      if (path.isAbsolute(real) && this.rule(path.join(real, path.relative(textOf(place), textOf(target)))))
        return { path: bytesOf(link ?? real), close };
      throw new SynodError(
        'permission-denied',
        `cannot use ${JSON.stringify(target.toString())} in a job, because it leads out of the job folders; remove the link in that path, and run the job again`,
      );
    } catch (error) {
      close();
      throw error;
    }
  }
}

/** Puts the path that the user knows into an error about a held path. */
export function naming(place: Path, held: HeldPath, error: unknown): unknown {
  if (!isSystemError(error)) return error;
  const given = place.toString().replace(/\/$/, '');
  for (const end of ["'", '/'])
    error.message = error.message.replaceAll(`'${held.path.toString()}${end}`, () => `'${given}${end}`);
  return error;
}
