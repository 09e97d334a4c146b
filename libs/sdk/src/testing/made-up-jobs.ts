import { type JobSettings, parseSettings, type PreparedProgram } from '@synod/engine';
import type { JobStatus, StageStatus } from '../jobs/job-progress';

/** Returns a prepared pipeline of three stages, with the required parameter `day`. It has no code. */
export function aPipeline(time: Date): PreparedProgram {
  const defaults = parseSettings('');
  const settings: JobSettings = { ...defaults, stage: { graph: 'g', timeMs: time.getTime(), feeds: {}, steps: [] } };
  const grouped = { a: { stage: '1-group' } };
  return {
    name: 'report.ts',
    bundle: Buffer.from('code'),
    settings: { ...defaults, pipeline: 1 },
    params: { day: String },
    stages: [
      { name: '1-group', settings, inputs: { a: { files: 'in/*.csv' }, b: { store: 'notes/' } } },
      {
        name: '2-total',
        settings,
        inputs: grouped,
        output: { folder: `total/${time.getTime()}` },
        reducers: 1,
      },
      { name: '3-write', settings: { ...settings, mapOnly: true }, inputs: grouped, output: { collection: 'report' } },
    ],
  };
}

/** Returns the state of the job `j`, with only the given fields and those that every caller reads. */
export function aJob(fields: Partial<JobStatus> = {}): JobStatus {
  return { jobId: 'j', output: '', stages: [], parent: '', ...fields } as JobStatus;
}

export function aStage(name: string, fields: Partial<StageStatus> = {}): StageStatus {
  const nothing = { after: [], inputs: [], output: '', jobId: '', progress: 0, rows: 0, elapsedMs: 0 };
  return { name, state: 'waiting', ...nothing, ...fields };
}
