import { type JobSettings, parseSettings, type PreparedProgram } from '@synod/engine';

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
      { name: '2-total', settings, inputs: grouped, output: { folder: 'total/{time}' }, reducers: 1, splitBytes: 4096 },
      { name: '3-write', settings: { ...settings, mapOnly: true }, inputs: grouped, output: { collection: 'report' } },
    ],
  };
}
