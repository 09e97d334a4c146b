import type { JobId, JobView, PipelineView } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import type { JobPayloads } from '../job';
import type { Leader } from '../leader/leader';
import { type PipelinePayloads, stageJobOf } from '../pipeline';
import { jobMessage } from './job-view';
import { pipelineMessage } from './pipeline-view';

/** State of anything that has a job id: a job, a stage's job or a pipeline. */
export type View = JobView<JobPayloads> | PipelineView<PipelinePayloads>;

export function idOf(view: View): JobId {
  return 'pipeline' in view ? view.pipeline : view.job;
}

/** Returns the id of the pipeline, if a view shows the job of a stage. */
export function parentOf(view: View): JobId | undefined {
  return 'pipeline' in view ? undefined : view.spec.parent?.pipeline;
}

/** Returns the jobs that have the tasks and logs of a view. */
export function jobsOf(view: View): JobId[] {
  return 'pipeline' in view ? view.jobs.flatMap((job) => job?.job ?? []) : [view.job];
}

/** Returns the jobs and pipelines that clients have submitted, oldest first. */
export function submittedViews({ state, pipelines }: Leader): View[] {
  const jobs = state.views().filter((view) => parentOf(view) === undefined);
  return [...jobs, ...pipelines.state.views()].sort((a, b) => a.submittedMs - b.submittedMs);
}

/** Shows jobs and pipelines to clients in one form. */
export class JobDirectory {
  /** @param nodeId id of this master */
  constructor(
    private readonly leader: Leader,
    private readonly nodeId: string,
  ) {}

  view(id: JobId): View | undefined {
    const { state, pipelines } = this.leader;
    const view = state.view(id) ?? pipelines.state.view(id);
    if (view !== undefined) return view;
    // A pipeline remembers its stages longer than the history of jobs may.
    const place = pipelines.state.placeOf(id);
    const pipeline = place && pipelines.state.view(place.pipeline);
    const stage = place && pipeline?.jobs[place.index];
    return stage ? { ...stage, spec: stageJobOf(pipeline, place.index) } : undefined;
  }

  skipped(view: View): mapreduceV1.BadRecord[] {
    const { state, pipelines } = this.leader;
    return [...('pipeline' in view ? pipelines.state.skipped(view.pipeline) : state.skipped(view.job))];
  }

  describe(view: View): mapreduceV1.Job {
    if (!('pipeline' in view)) return this.describeJob(view);
    const stages = view.jobs.map((job, index) =>
      job === null ? undefined : this.describeJob({ ...job, spec: stageJobOf(view, index) }),
    );
    return { ...pipelineMessage(view, stages), ...this.standing(this.leader.obstacleOf(view.pipeline)) };
  }

  private describeJob(view: JobView<JobPayloads>): mapreduceV1.Job {
    const { leader } = this;
    const lacksWorkers = (view.phase === 'mapping' || view.phase === 'reducing') && leader.slots === 0;
    return {
      ...jobMessage(view),
      ...(view.phase === 'planning' && { documents: view.spec.documents || leader.filesListed(view.job) }),
      ...this.standing(leader.obstacleOf(view.job) ?? (lacksWorkers ? 'no worker is connected' : undefined)),
    };
  }

  private standing(obstacle: string | undefined): mapreduceV1.Job {
    const master = this.nodeId;
    return {
      master,
      epoch: this.leader.term.epoch,
      ...(obstacle !== undefined && { lastFault: `${master}: ${obstacle}` }),
    };
  }
}
