import { inParallel, readWhole, S3Error, type S3Files } from '@synod/files';
import type { AttemptId, JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { COMMIT_MARKER, MANIFEST, readManifest } from '../manifest/output-manifest';
import { isPartPath } from '../manifest/part-names';
import { outputExists, refuseForeignFiles } from './earlier-output';
import type { FileOutput, OutputOptions, OutputSettings } from './output';
import { stagingFolderOf } from './output-folder';
import { manifestFor, partTagOf, planParts, type PlannedPart } from './publication';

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
 *
 * The parts that replace an earlier output have the job's tag in their names, so both outputs lie side by side for a while. Step 3
 * overwrites the manifest, and a step 4 removes the earlier parts.
 */
export class BucketOutput implements FileOutput {
  private readonly staging: string;
  private readonly marker: string;

  constructor(
    private readonly s3: S3Files,
    private readonly folder: string,
    private readonly job: JobId,
    private readonly options: OutputOptions = {},
  ) {
    this.staging = stagingFolderOf(folder, job);
    this.marker = `${folder}/${COMMIT_MARKER}`;
  }

  async probe(): Promise<void> {
    await this.refuseTaken();
    const trial = `${this.staging}/trial`;
    await this.s3.putIfAbsent(trial, Buffer.from(this.job));
    await this.s3.remove([trial]);
  }

  prepare(): Promise<void> {
    return this.refuseTaken();
  }

  async commit(attempts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    if (!(await this.published())) await this.publish(attempts, settings);
    if (this.options.replace === true) await this.removeUncommitted();
  }

  async published(): Promise<boolean> {
    return (await this.manifest())?.job === this.job;
  }

  async release(): Promise<void> {
    // Without its sources, a late commit can copy nothing more.
    await this.s3.remove((await this.objectsIn(this.staging)).map((name) => `${this.staging}/${name}`));
    await this.removeUncommitted();
    await this.dropClaim();
    // Killed attempts leave unfinished uploads. No reader sees them, so keys without the right to list them are good enough.
    await this.s3.abortUploads(this.staging).catch((error: unknown) => {
      if (!(error instanceof S3Error) || error.kind === 'unavailable') throw error;
    });
  }

  private async publish(attempts: readonly AttemptId[], settings: OutputSettings): Promise<void> {
    const { s3, staging, folder, job } = this;
    const tag = this.options.replace === true ? partTagOf(job) : '';
    const plan = await planParts(s3, staging, attempts, settings, tag);
    const sizes = new Map((await s3.list(staging)).map(({ name, info }) => [name.toString(), info?.size]));
    const sizeOf = ({ staged }: PlannedPart): number => sizes.get(staged) ?? this.refuseMissing(staged);
    const manifest = manifestFor(job, plan, sizeOf);
    const earlier = await this.claim();
    if (earlier?.job === job) return;
    const [first] = plan.parts;
    if (first !== undefined && (await s3.stat(`${staging}/${first.staged}`)) === undefined) {
      // The job has ended meanwhile. Nobody else would remove this late claim, which keeps out all later jobs.
      await this.dropClaim();
      this.refuseMissing(first.staged);
    }
    await inParallel(plan.parts, COPIES_AT_ONCE, (part) =>
      s3.copy(`${staging}/${part.staged}`, `${folder}/${part.name}`, sizeOf(part)),
    );
    // The condition keeps a deposed master from overwriting the manifest of a later job.
    await s3.putIfUnchanged(`${folder}/${MANIFEST}`, manifest, earlier?.stamp);
    if (!(await this.published())) throw outputExists(folder);
  }

  /** Makes this job the only one that may write the output, even among the jobs of several clusters. Returns the present manifest. */
  private async claim(): ReturnType<typeof readManifest> {
    const { s3, folder, job } = this;
    const replaces = this.options.replace === true;
    if (replaces) await this.refuseTaken();
    // A server without conditional writes would overwrite a marker.
    if ((await s3.stat(replaces ? this.marker : folder)) === undefined)
      await s3.putIfAbsent(this.marker, Buffer.from(job));
    // A marker goes only after the manifest has come, so this order of the reads misses no owner.
    const claimant = await this.claimant();
    const manifest = await this.manifest();
    if (manifest?.job === job || (claimant === job && (replaces || manifest === undefined))) return manifest;
    if (!replaces) throw outputExists(folder);
    if (claimant === undefined) throw new SynodError('unavailable', `another job has just written ${folder}`);
    throw new SynodError(
      'already-exists',
      `job ${claimant} is writing the output ${folder}; run this job again after that one, or remove ${this.marker} if that job no longer exists`,
      { reason: 'output-exists' },
    );
  }

  private async claimant(): Promise<JobId | undefined> {
    const info = await this.s3.stat(this.marker);
    return info && (await readWhole(this.s3, this.marker, info.stamp)).toString();
  }

  private async dropClaim(): Promise<void> {
    if ((await this.claimant()) === this.job) await this.s3.remove([this.marker]);
  }

  /** Removes the parts that the manifest does not name, if this job has the claim. */
  private async removeUncommitted(): Promise<void> {
    if ((await this.claimant()) !== this.job) return;
    const objects = await this.objectsIn(this.folder);
    const committed = new Set((await this.manifest())?.parts.map(({ name }) => name));
    // The claim has lasted until after the listing, so no listed part belongs to a later job.
    if ((await this.claimant()) !== this.job) return;
    const others = objects.filter((name) => isPartPath(name) && !committed.has(name));
    await this.s3.remove(others.map((name) => `${this.folder}/${name}`));
  }

  private manifest(): ReturnType<typeof readManifest> {
    return readManifest(this.s3, `${this.folder}/`);
  }

  /** Returns the relative paths of all objects below a folder. */
  private async objectsIn(folder: string): Promise<string[]> {
    const pages = await Array.fromAsync(this.s3.listBelow(folder, ''));
    return pages.flat().flatMap(({ name }) => (name.length === 0 ? [] : [name.toString()]));
  }

  private async refuseTaken(): Promise<void> {
    const found = await this.s3.stat(this.folder);
    if (found === undefined) return;
    if (this.options.replace !== true) throw outputExists(this.folder);
    await refuseForeignFiles(this.s3, this.folder, found.kind);
  }

  private refuseMissing(staged: string): never {
    throw new SynodError(
      'failed-precondition',
      `${this.staging}/${staged} is missing; masters and workers must use the same S3 server`,
    );
  }
}
