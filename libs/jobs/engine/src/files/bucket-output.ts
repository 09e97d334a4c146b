import { inParallel, readWhole, S3Error, type S3Files } from '@synod/files';
import { type AttemptId, type JobId, partName } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { FileOutput } from './output';
import { stagingFolderOf } from './output-folder';
import { COMMIT_MARKER, encodeManifest, isPartName, MANIFEST, readManifest } from './output-manifest';

const COPIES_AT_ONCE = 8;

/**
 * Output folder of a job in S3. Attempts write to a staging folder beside the output, so no failed or late attempt can put an object into
 * the output.
 *
 *   .out.synod-<job>/<attempt>     the object of each attempt
 *   out/_synod-commit              step 1 of the commit: claims the output, and hides the parts from jobs
 *   out/part-00000, …              step 2: copies of the successful attempts, made by the server
 *   out/_manifest.json             step 3: the commit itself
 *
 * A new leader and a deposed leader may commit at the same time. Both read the same list of parts from the journal, so both write the same
 * bytes under the same names.
 */
export class BucketOutput implements FileOutput {
  private readonly staging: string;
  private readonly marker: string;

  constructor(
    private readonly s3: S3Files,
    private readonly folder: string,
    private readonly job: JobId,
  ) {
    this.staging = stagingFolderOf(folder, job);
    this.marker = `${folder}/${COMMIT_MARKER}`;
  }

  async probe(): Promise<void> {
    await this.refuseExisting();
    const trial = `${this.staging}/trial`;
    await this.s3.putIfAbsent(trial, Buffer.from(this.job));
    await this.s3.remove([trial]);
  }

  prepare(): Promise<void> {
    return this.refuseExisting();
  }

  async commit(attempts: readonly AttemptId[], extension: string): Promise<void> {
    if (await this.published()) return;
    const staged = new Map((await this.s3.list(this.staging)).map(({ name, info }) => [name.toString(), info?.size]));
    const parts = attempts.map((attempt, index) => {
      const size = staged.get(attempt);
      if (size !== undefined) return { from: `${this.staging}/${attempt}`, name: partName(index) + extension, size };
      throw new SynodError(
        'failed-precondition',
        `${this.staging}/${attempt} is missing; masters and workers must use the same S3 server`,
      );
    });
    if ((await this.claim()) === 'committed') return;
    await inParallel(parts, COPIES_AT_ONCE, ({ from, name, size }) =>
      this.s3.copy(from, `${this.folder}/${name}`, size),
    );
    const manifest = { job: this.job, parts: parts.map(({ name, size }) => ({ name, size })) };
    await this.s3.putIfAbsent(`${this.folder}/${MANIFEST}`, encodeManifest(manifest));
    if (!(await this.published())) throw this.taken();
  }

  async published(): Promise<boolean> {
    return (await readManifest(this.s3, Buffer.from(`${this.folder}/`)))?.job === this.job;
  }

  async release(): Promise<void> {
    // Without its sources, a late commit can copy nothing more.
    await this.removeFrom(this.staging, () => true);
    if ((await this.claimant()) === this.job) {
      if ((await readManifest(this.s3, Buffer.from(`${this.folder}/`))) === undefined)
        await this.removeFrom(this.folder, isPartName);
      await this.s3.remove([this.marker]);
    }
    // Killed attempts leave unfinished uploads. No reader sees them, so keys without the right to list them are good enough.
    await this.s3.abortUploads(this.staging).catch((error: unknown) => {
      if (!(error instanceof S3Error) || error.kind === 'unavailable') throw error;
    });
  }

  /** Makes this job the only one that may write the output, even among the jobs of several clusters. */
  private async claim(): Promise<'claimed' | 'committed'> {
    if ((await this.s3.stat(this.folder)) === undefined) await this.s3.putIfAbsent(this.marker, Buffer.from(this.job));
    // A marker goes only after the manifest has come, so this order of the reads misses no owner.
    const claimant = await this.claimant();
    const manifest = await readManifest(this.s3, Buffer.from(`${this.folder}/`));
    if ((manifest?.job ?? claimant) !== this.job) throw this.taken();
    return manifest === undefined ? 'claimed' : 'committed';
  }

  private async claimant(): Promise<JobId | undefined> {
    const info = await this.s3.stat(this.marker);
    return info && (await readWhole(this.s3, this.marker, info.stamp)).toString();
  }

  private async removeFrom(folder: string, chosen: (name: string) => boolean): Promise<void> {
    const names = (await this.s3.list(folder)).filter(({ kind }) => kind === 'file').map(({ name }) => name.toString());
    await this.s3.remove(names.filter(chosen).map((name) => `${folder}/${name}`));
  }

  private async refuseExisting(): Promise<void> {
    if ((await this.s3.stat(this.folder)) !== undefined) throw this.taken();
  }

  private taken(): SynodError {
    return new SynodError('already-exists', `the output ${this.folder} exists; remove it or choose another`, {
      reason: 'output-exists',
    });
  }
}
