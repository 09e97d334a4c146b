import type { PipelineEvent } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { jobError } from '../job-error';
import type { ResourcePorts } from '../job-resources';
import type { JobTokens } from '../job-tokens';
import { isPassingAtTheEnd, Retries } from '../retries';
import { sharedController } from '../../waiting';
import { earlierStagesOf, type Graph, type PipelinePayloads } from '../../pipeline';
import { PipelineChecks } from './pipeline-checks';
import type { Scratch } from './scratch';

type Answer = Promise<PipelineEvent<PipelinePayloads>>;

/** Snapshot, token and scratch data of a running pipeline. Carries out the machine's effects `check` and `release`. */
export class PipelineResources {
  /** Controller that is aborted when the check has passed or is delayed. The abort ends the submit call's wait for the check. */
  readonly underway = sharedController();
  readonly retries: Retries;
  /** Invariant `one-snapshot`: the snapshot is also held while no stage runs. */
  private readonly hold: { release(): void } | undefined;
  private readonly checking = new AbortController();

  /** @param searched whether the admission has found the input files of all stages */
  constructor(
    private readonly ports: ResourcePorts,
    private readonly graph: Graph,
    private readonly searched: boolean,
  ) {
    const { readTs } = graph.spec;
    this.hold = readTs === undefined ? undefined : ports.store.hold(BigInt(readTs));
    this.retries = new Retries(ports, graph.pipeline, () => this.underway.abort());
  }

  async check(): Answer {
    const { ports, retries } = this;
    const { pipeline, owner, spec } = this.graph;
    const { signal } = this.checking;
    const checks = new PipelineChecks(ports, pipeline, owner);
    // The other stages start at once, and search for their own files.
    const later = this.searched ? [] : spec.stages.filter((stage) => earlierStagesOf(stage).length > 0);
    try {
      await retries.persist(signal, () => checks.placesInStore(spec));
      if (later.length > 0)
        await retries.persist(signal, async () =>
          checks.inputFiles(later, await ports.folders.checkFor(owner), signal),
        );
      this.underway.abort();
      return { kind: 'checked', pipeline };
    } catch (error) {
      const { kind: cause, message: reason } = jobError(ports.log, pipeline, 'read the input', error);
      return { kind: 'check-failed', pipeline, cause, reason };
    }
  }

  async release(scratch: Scratch, tokens: JobTokens, termEnded: AbortSignal): Answer {
    const { pipeline, spec, scratch: folder } = this.graph;
    this.abandon();
    try {
      if (folder !== undefined) await this.retries.persist(termEnded, () => scratch.remove(folder), isPassingAtTheEnd);
    } catch (error) {
      const { message } = jobError(this.ports.log, pipeline, 'remove the scratch data', error);
      this.ports.log.warn('the scratch data of a pipeline stays until a later sweep', {
        job: pipeline,
        error: message,
      });
    }
    await tokens.revoke(pipeline, spec);
    return { kind: 'released', pipeline };
  }

  /** Stops this master's work on the pipeline. Deletes nothing, so that the next leader can resume it. */
  abandon(): void {
    this.checking.abort(new SynodError('failed-precondition', 'the check was stopped'));
    this.hold?.release();
  }
}
