import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { type AllFiles, isS3, isSystemError } from '@synod/files';
import { jobOutput } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';

const REMOVED = '.removed';

/**
 * Place for the data that passes between the stages of pipelines. Clusters may share it, because a master removes only the folders that
 * its own journal names.
 *
 *   ROOT/<pipeline>-<nonce>/<number of the stage>/part-00000, …
 */
export class Scratch {
  /** @param root value of `--scratch` */
  constructor(
    private readonly fileSystem: AllFiles,
    private readonly root: string | undefined,
  ) {}

  /** Checks that a pipeline can write scratch data, and returns the root. @throws {SynodError} `failed-precondition` */
  async probe(pipeline: JobId): Promise<string> {
    const { root } = this;
    if (root === undefined)
      throw new SynodError(
        'failed-precondition',
        'the stages of this pipeline need a place for the rows between them; start the masters with --scratch FOLDER or --scratch s3://BUCKET/FOLDER, which all masters and workers must reach; if "synod host" has run since an earlier release, restart it',
      );
    try {
      await jobOutput(this.fileSystem, `${root}/${pipeline}`, pipeline).probe();
    } catch (cause) {
      if (!(cause instanceof SynodError)) throw cause;
      const message = `cannot write scratch data; check --scratch of the masters: ${cause.message}`;
      throw new SynodError('failed-precondition', message, { cause });
    }
    return root;
  }

  /** Removes the folder of one pipeline, if it exists. */
  async remove(folder: string): Promise<void> {
    if (isS3(folder)) return this.removeObjects(folder);
    // After the rename, no late attempt can add a file. An earlier removal may have stopped halfway.
    const removed = folder + REMOVED;
    await rm(removed, { recursive: true, force: true, maxRetries: 3 });
    await rename(folder, removed).catch(ignoreAbsence);
    await rm(removed, { recursive: true, force: true, maxRetries: 3 });
  }

  /** Removes those of some pipelines' folders that exist. Lists each root once. */
  async sweep(folders: readonly string[]): Promise<void> {
    const abandoned = new Set(folders);
    for (const root of new Set(folders.map((folder) => path.dirname(folder)))) {
      for (const { name } of (await this.fileSystem.list(`${root}/`).catch(ignoreAbsence)) ?? []) {
        const folder = `${root}/${path.basename(name.toString(), REMOVED)}`;
        if (abandoned.has(folder)) await this.remove(folder);
      }
    }
  }

  private async removeObjects(folder: string): Promise<void> {
    const { s3 } = this.fileSystem;
    for await (const page of s3.listBelow(`${folder}/`, ''))
      await s3.remove(page.map(({ name }) => `${folder}/${name.toString()}`));
  }
}

function ignoreAbsence(error: unknown): undefined {
  if (!isSystemError(error) || error.code !== 'ENOENT') throw error;
}
