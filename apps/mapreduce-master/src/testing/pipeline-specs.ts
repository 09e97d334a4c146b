import type { mapreduceV1 } from '@synod/messages';
import { type BenchMaster, callerNamed, type MasterBench, wireSpec } from './master-bench';

/** Returns a stage without reduce tasks. Each input is the name of an earlier stage, or a place. */
export function aStage(
  name: string,
  inputs: readonly (string | mapreduceV1.NamedInput)[],
  change: mapreduceV1.JobSpec = {},
  settings: object = {},
): mapreduceV1.Stage {
  const named = inputs.map((input, at) => ({
    name: `in${at}`,
    ...(typeof input === 'string' ? { stage: input } : input),
  }));
  return { name, spec: { inputs: named, settings: JSON.stringify({ mapOnly: true, ...settings }), ...change } };
}

/** Returns two stages that read the folder `in`, and a third that joins them into the folder `out`. */
export function joinStages(bench: MasterBench): mapreduceV1.Stage[] {
  const files = { files: { glob: bench.at('in') } };
  return [
    aStage('left', [files]),
    aStage('right', [files]),
    aStage('join', ['left', 'right'], { output: bench.at('out') }),
  ];
}

export interface PipelineRequest {
  readonly change?: mapreduceV1.JobSpec;
  readonly requestId?: string;
  readonly fingerprint?: string;
  readonly user?: string;
  /** Value of the header that names the namespace. */
  readonly namespace?: string;
}

export async function submitPipeline(
  { bench, service }: BenchMaster,
  stages: mapreduceV1.Stage[],
  { change, requestId = '', fingerprint = '', user, namespace }: PipelineRequest = {},
): Promise<string> {
  const program = { name: 'report.ts', bundle: Buffer.from('code') };
  const spec = wireSpec({ user: program, settings: '{"pipeline":1}', stages, ...change });
  const caller = Object.assign(callerNamed(user), { metadata: () => namespace });
  return (await bench.answer(service.SubmitJob({ requestId, fingerprint, spec }, caller))).jobId ?? '';
}
