import { realpath } from 'node:fs/promises';
import path from 'node:path';
import type { Permit } from '@synod/access';
import type { PathCheck } from '@synod/engine';
import { isS3, resolvePlace } from '@synod/files';
import { SynodError } from '@synod/runtime';
import { isDataFolder } from '@synod/service-kit';

/** Stand-in for a user's `Permit`, used when the caller is anonymous. */
const NO_CALLER: Pick<Permit, 'deny'> = {
  deny(action, remedy) {
    throw new SynodError('permission-denied', `cannot ${action}; ${remedy} (see --job-folders)`);
  },
};

/** Placeholder for the submitter's name in the path of a job folder. */
const USER = '{user}';

const NO_BUCKETS = 'the operator has allowed no bucket; add s3://BUCKET to the job folders';

/** Absolute path without symbolic links. Each character is one byte, because a file name need not be valid UTF-8. */
type RealPath = string;

/** Restricts the input and output paths of jobs to the configured folders (invariant `job-files-stay-in-job-folders`). */
export class JobFolders {
  /**
   * @param folders values of `--job-folders`: paths, and URLs of buckets or of folders in buckets
   * @param certsDir folder with private keys. Jobs may use neither this folder nor the data folder of any node.
   * @param scratch value of `--scratch`, resolved. No path that a user names may lie in it.
   */
  constructor(
    private readonly folders: readonly string[],
    private readonly certsDir: string | undefined,
    readonly scratch?: string,
  ) {}

  /**
   * Returns a function that checks whether a user's job may use a path. The function's errors do not reveal whether a refused path exists.
   */
  async checkFor(user: string, permit = NO_CALLER): Promise<PathCheck> {
    const folders = this.foldersOf(user);
    const open = await Promise.all(
      folders.filter((folder) => !isS3(folder)).map((folder) => realPathOf(Buffer.from(folder))),
    );
    const { certsDir, scratch } = this;
    const closed = await Promise.all(
      [certsDir, scratch].flatMap((folder) =>
        folder === undefined || isS3(folder) ? [] : [realPathOf(Buffer.from(path.resolve(folder)))],
      ),
    );
    const advice =
      folders.length === 0
        ? 'start the master with --job-folders'
        : `use a path below ${folders.join(' or ')}, without "..", and outside the folders of the cluster`;
    // The paths of one job share most of their parents.
    const known = new Map<RealPath, Promise<boolean>>();
    const holdsData = (folder: RealPath): Promise<boolean> => {
      const answer = known.get(folder) ?? isDataFolder(bytesOf(folder).toString());
      known.set(folder, answer);
      return answer;
    };
    const mayUse = async (file: Buffer): Promise<boolean> => {
      // A path that leaves a job folder and returns would reveal which folders exist outside.
      if (file.toString().split('/').includes('..')) return false;
      if (isS3(file)) {
        const holds = (folder: string): boolean => isS3(folder) && `${file.toString()}/`.startsWith(`${folder}/`);
        // Some servers take two slashes for one.
        const isScratch = `${path.normalize(file.toString())}/`.startsWith(`${path.normalize(scratch ?? '')}/`);
        return folders.some(holds) && !isScratch;
      }
      const lineage = lineageOf(await realPathOf(file));
      if (!open.some((folder) => lineage.includes(folder)) || closed.some((folder) => lineage.includes(folder)))
        return false;
      return !(await Promise.all(lineage.map(holdsData))).includes(true);
    };
    return async (file) => {
      if (!(await mayUse(file)))
        permit.deny(
          `use ${JSON.stringify(file.toString())} in a job`,
          isS3(file) && !folders.some(isS3) ? NO_BUCKETS : advice,
        );
    };
  }

  private foldersOf(user: string): string[] {
    const isFolderName = !user.includes('/') && user !== '.' && user !== '..';
    return this.folders
      .filter((folder) => isFolderName || !folder.includes(USER))
      .map((folder) => resolvePlace(folder).replaceAll(USER, () => user))
      .map((folder) => (isS3(folder) ? folder.replace(/\/+$/, '') : path.resolve(folder)));
  }
}

/**
 * Resolves the symbolic links in a path that may not exist. Resolves the longest prefix that exists, and appends the remaining components.
 */
async function realPathOf(file: Buffer): Promise<RealPath> {
  const whole = file.toString('latin1');
  for (const part of lineageOf(whole)) {
    const real = await realpath(bytesOf(part), 'latin1').catch(() => undefined);
    if (real !== undefined) return path.resolve(real, path.relative(part, whole));
  }
  return whole;
}

/** Returns a path and all its parent folders, longest first. */
function lineageOf(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [file] : [file, ...lineageOf(parent)];
}

function bytesOf(file: RealPath): Buffer {
  return Buffer.from(file, 'latin1');
}
