import path from 'node:path';
import type { Permit } from '@synod/access';
import type { PathCheck } from '@synod/engine';
import { type AllowedFolders, Confinement, isS3, resolvePlace } from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { AcceptedJob } from '../job';

/** Stand-in for a user's `Permit`, used when the caller is anonymous. */
const NO_CALLER: Pick<Permit, 'deny'> = {
  deny(action, remedy) {
    throw new SynodError('permission-denied', `cannot ${action}; ${remedy} (see --job-folders)`);
  },
};

/** Placeholder for the submitter's name in the path of a job folder. */
const USER = '{user}';

const NO_BUCKETS = 'the operator has allowed no bucket; add s3://BUCKET to the job folders';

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
    const confinement = await Confinement.of(this.allowedFor(user));
    const { scratch } = this;
    const advice =
      folders.length === 0
        ? 'start the master with --job-folders'
        : `use a path below ${folders.join(' or ')}, without "..", and outside the folders of the cluster`;
    const mayUse = async (file: Buffer): Promise<boolean> => {
      // A path that leaves a job folder and returns would reveal which folders exist outside.
      if (file.toString().split('/').includes('..')) return false;
      if (isS3(file)) {
        const holds = (folder: string): boolean => isS3(folder) && `${file.toString()}/`.startsWith(`${folder}/`);
        // Some servers take two slashes for one.
        const isScratch = `${path.normalize(file.toString())}/`.startsWith(`${path.normalize(scratch ?? '')}/`);
        return folders.some(holds) && !isScratch;
      }
      return confinement.allows(file);
    };
    return async (file) => {
      if (!(await mayUse(file)))
        permit.deny(
          `use ${JSON.stringify(file.toString())} in a job`,
          isS3(file) && !folders.some(isS3) ? NO_BUCKETS : advice,
        );
    };
  }

  /** Returns the local folders of a user. A check of a path is only an early answer; whoever opens the path must enforce these. */
  allowedFor(user: string): AllowedFolders {
    const closed = [this.certsDir, this.scratch].filter((folder) => folder !== undefined);
    return { open: localAmong(this.foldersOf(user)), closed: localAmong(closed), own: [] };
  }

  /** Returns the local folders of a job or a stage. */
  allowedForJob({ owner, parent }: AcceptedJob): AllowedFolders {
    const allowed = this.allowedFor(owner);
    if (parent === undefined) return allowed;
    // Old data: a stage that release 0.5.0 has started does not name the folder of its pipeline.
    const scratch = parent.scratch ?? this.scratch ?? '';
    return { ...allowed, own: scratch === '' ? [] : localAmong([scratch]) };
  }

  private foldersOf(user: string): string[] {
    const isFolderName = !user.includes('/') && user !== '.' && user !== '..';
    return this.folders
      .filter((folder) => isFolderName || !folder.includes(USER))
      .map((folder) => resolvePlace(folder).replaceAll(USER, () => user))
      .map((folder) => (isS3(folder) ? folder.replace(/\/+$/, '') : path.resolve(folder)));
  }
}

function localAmong(places: readonly string[]): string[] {
  return places.filter((place) => !isS3(place)).map((place) => path.resolve(place));
}
