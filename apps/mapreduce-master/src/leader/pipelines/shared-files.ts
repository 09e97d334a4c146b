import { createHash } from 'node:crypto';
import type { InputFiles } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';
import { FORMATS, SynodError } from '@synod/runtime';
import { type AcceptedJob, type Source, sourcesOf } from '../../job';
import type { Journal } from '../../journal/journal';
import { type Graph, withoutScratch } from '../../pipeline';
import type { FoundInput } from '../../planning/job-plan';
import { digestOf } from '../request-ids';

/** Prefix of the digests in the journal. The id of the pipeline and a digest of the input's name follow. */
const PREFIX = `shared-files${FORMATS.sharedFiles}/`;

/**
 * Invariant `stages-see-the-same-files`. Files have no snapshot, and each stage lists its input when it starts. If several stages read
 * one input, the first leaves a digest of its list in the journal, and a later stage that finds other files fails. All other inputs get a
 * digest too, by which a retry notices a change.
 */
export class SharedFiles {
  private readonly digests: Map<string, string>;

  constructor(
    private readonly journal: Pick<Journal, 'put' | 'erase'>,
    entries: ReadonlyMap<string, string>,
  ) {
    this.digests = new Map([...entries].filter(([key]) => key.startsWith(PREFIX)));
  }

  /**
   * Compares the files that a stage has found with those of earlier stages. The journal keeps its order, so a new digest is durable
   * before the stage's plan.
   * @param inputs inputs of the stage, in the order of its sources
   * @throws {SynodError} `failed-precondition`
   */
  check({ pipeline, spec }: Graph, stage: AcceptedJob, inputs: readonly FoundInput[]): void {
    const names = spec.stages.map(withoutScratch).flatMap(sourcesOf).map(nameOf);
    for (const [at, source] of sourcesOf(stage).entries()) {
      const [name, input] = [nameOf(source), inputs[at]!];
      if (source.input.kind !== 'files' || !('found' in input)) continue;
      const [key, digest] = [`${PREFIX}${pipeline}/${name}`, digestOfFiles(input.found)];
      const isShared = names.indexOf(name) !== names.lastIndexOf(name);
      if (!isShared || !this.digests.has(key)) this.add(key, digest);
      if (this.digests.get(key) === digest) continue;
      throw new SynodError(
        'failed-precondition',
        `the files of ${[source.input.glob].flat().join(', ')} have changed since another stage read them; run the pipeline again, over files that no longer change`,
      );
    }
  }

  /** Returns the digests of the files that a pipeline has read, by the name of the input. */
  digestsOf(pipeline: JobId): Record<string, string> {
    const own = [...this.digests].filter(([key]) => key.split('/')[1] === pipeline);
    return Object.fromEntries(own.map(([key, digest]) => [key.split('/')[2]!, digest]));
  }

  /** Removes the digests of the pipelines that have ended. */
  collect(running: ReadonlyMap<JobId, unknown>): void {
    for (const key of this.digests.keys()) {
      if (running.has(key.split('/')[1]!)) continue;
      this.digests.delete(key);
      this.journal.erase(key);
    }
  }

  private add(key: string, digest: string): void {
    this.digests.set(key, digest);
    this.journal.put(key, digest);
  }
}

export function digestOfFiles({ files }: InputFiles): string {
  const hash = createHash('sha256');
  for (const { document, stamp } of files) hash.update(document).update(`\0${stamp}\0`);
  return hash.digest('base64url');
}

/** Returns a name that the inputs of two stages share if they select the same files. */
export function nameOf({ input, settings: { where } }: Source): string {
  return digestOf({ input, where });
}
