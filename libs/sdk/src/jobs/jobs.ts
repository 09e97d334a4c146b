import { isDate } from 'node:util/types';
import { inputCondition, SETTING_RULES } from '@synod/engine';
import { isPlain } from '@synod/records';
import { type Call, type Clock, conceal, type Timers, UNLIMITED, waitFor } from '@synod/runtime';
import type { Job, JobOptions, JobProgress, Jobs, ListedJob } from '../api/jobs';
import type { CallOptions } from '../api/options';
import { checkInteger, checkObject, checkText, wrong } from '../arguments';
import type { Calls } from '../calls';
import { endable } from '../iteration';
import { checkOptions, guard } from '../signatures/guard';
import { JOB, JOB_ITERATION_OPTIONS, RESULT_FILE, SCHEDULED_JOB_OPTIONS } from '../signatures/signatures';
import { type JobStatus, percentOf } from './job-progress';
import { checkChoice, checkTimeIsUsed, isPipeline, type JobRequest, loadProgram } from './job-request';
import { outputOf, resultsOf } from './job-results';
import { jobSpec } from './job-spec';
import { lastOf, type Masters } from './masters';

const TEXT_OPTIONS = ['pattern', 'words', 'requestId'];
const OBJECT_OPTIONS = ['inputs', 'params', 'sideFiles'];
const NUMBER_OPTIONS = ['reducers', 'splitBytes'];

/** Implements `Synod.jobs`. */
export class ClusterJobs implements Jobs {
  static {
    conceal(this, 'Jobs');
  }

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly masters: Masters,
    private readonly calls: Calls,
  ) {}

  async run(name: string, options: JobOptions = {}): Promise<Job> {
    const call = this.calls.begin(options);
    checkText(name, 'the program');
    const request = await waitFor(this.ports, call, requestOf(name, options), `the bundle of ${name}`);
    checkTimeIsUsed(request);
    return this.job(await this.masters.submit(request, call, options.requestId));
  }

  /** Starts the job of a schedule. Unlike `run`, it lets the job ignore its time. */
  async runDue(name: string, options: JobOptions = {}): Promise<Job> {
    const call = this.calls.begin(options);
    const request = await waitFor(this.ports, call, requestOf(name, options), `the bundle of ${name}`);
    return this.job(await this.masters.submit(request, call, options.requestId));
  }

  async get(id: string, options?: CallOptions): Promise<ListedJob> {
    const call = this.calls.begin(options);
    checkText(id, 'the id of the job');
    return this.listed(await this.masters.job(id, call));
  }

  async list(options?: CallOptions): Promise<readonly ListedJob[]> {
    return (await this.masters.list(this.calls.begin(options))).map((state) => this.listed(state));
  }

  private listed(state: JobStatus): ListedJob {
    return { ...this.job(state.jobId), program: state.program, output: state.output, latest: progressOf(state) };
  }

  private job(id: string): Job {
    const { masters, calls } = this;
    // An iteration takes only the signal. Its options may be shared with calls that have a short time limit.
    const endless = (name: string, options: CallOptions | undefined): Call => {
      const { signal } = calls.begin(options);
      checkOptions(calls, name, JOB_ITERATION_OPTIONS, { ...options });
      return { ...UNLIMITED, signal };
    };
    return guard<Job>(calls, JOB, {
      id,
      progress: (options) =>
        endable(async function* (ending) {
          for await (const state of masters.watch(id, ending.join(endless('job.progress', options))))
            yield progressOf(state);
        }),
      logs: (options) =>
        endable(async function* (ending) {
          yield* masters.logs(id, ending.join(endless('job.logs', options)));
        }),
      done: async (options) => progressOf(await lastOf(masters.watch(id, calls.begin(options)))),
      cancel: async (options) => (await masters.cancel(id, calls.begin(options))).state === 'cancelled',
      retry: async (options) => {
        const call = calls.begin(options);
        return this.job((await masters.retry(id, call, options)).jobId);
      },
      results: async (options) => {
        const call = calls.begin(options);
        if (options?.stage !== undefined) checkText(options.stage, 'stage');
        const files = await waitFor(
          this.ports,
          call,
          resultsOf(outputOf(await masters.job(id, call), options?.stage), call.signal),
          `the results of job ${id}`,
        );
        return files.map((file) => guard(calls, RESULT_FILE, file));
      },
      skipped: async (options) => masters.skipped(id, calls.begin(options)),
    });
  }
}

/** Throws if a job's program or options are wrong, without asking a master. */
export async function checkJob(calls: Calls, program: string, options: JobOptions): Promise<void> {
  checkOptions(calls, 'the job of a schedule', SCHEDULED_JOB_OPTIONS, { ...options });
  const request = await requestOf(program, { ...options, time: new Date() });
  // A job's side files need not exist before its first run.
  if (isPipeline(request.program)) jobSpec(request);
}

/** Checks the options, and loads the program. */
async function requestOf(name: string, options: JobOptions): Promise<JobRequest> {
  checkJobOptions(options);
  const places = inputsOf(options);
  const { params, sideFiles, output, merge, replace, reducers, splitBytes, pattern, words } = options;
  const time = options.time && new Date(options.time);
  const settings = { ...(pattern !== undefined && { pattern }), ...(words && { words }) };
  const program = await loadProgram(name, { params, time });
  return { program, ...places, params, sideFiles, output, merge, replace, reducers, splitBytes, time, settings };
}

/** Checks the inputs of a job, and separates their places from their conditions. */
function inputsOf({
  input,
  inputs = {},
}: JobOptions): Pick<JobRequest, 'input' | 'inputs' | 'conditions' | 'unchecked'> {
  const conditions: Record<string, string> = {};
  const unchecked: Record<string, string[]> = {};
  const placeOf = (given: unknown, name: string, path: string): string | string[] => {
    if (!isPlain(given)) {
      for (const each of [given].flat()) checkText(each, path);
      return given as string | string[];
    }
    const condition = inputCondition(given, path);
    if (condition !== undefined) conditions[name] = condition;
    if (given['unchecked'] !== undefined) unchecked[name] = [...(given['unchecked'] as string[])];
    return `collection:${given['collection'] as string}`;
  };
  const named = Object.entries(inputs).map(([name, given]) => [name, placeOf(given, name, `inputs.${name}`)] as const);
  return {
    input: input === undefined ? undefined : placeOf(input, '', 'input'),
    inputs: Object.fromEntries(named),
    conditions,
    unchecked,
  };
}

function checkJobOptions(options: unknown): void {
  checkObject(options, 'options');
  for (const name of OBJECT_OPTIONS) if (options[name] !== undefined) checkObject(options[name], name);
  for (const [name, file] of Object.entries(options['sideFiles'] ?? {})) checkText(file, `sideFiles.${name}`);
  const { output } = options;
  if (isPlain(output)) SETTING_RULES.outputCollection(output, 'output');
  else if (output !== undefined) checkText(output, 'output');
  checkChoice(options);
  for (const name of TEXT_OPTIONS) if (options[name] !== undefined) checkText(options[name], name);
  for (const name of NUMBER_OPTIONS) if (options[name] !== undefined) checkInteger(options[name], name, 0);
  const { words = 'unicode', time } = options;
  if (time !== undefined && !(isDate(time) && /^\d{4}-/.test(time.toJSON() ?? '')))
    throw wrong(time, 'time', 'a valid Date of the years 0 to 9999');
  if (words !== 'unicode' && words !== 'whitespace') throw wrong(words, 'words', '"unicode" or "whitespace"');
}

function progressOf(job: JobStatus): JobProgress {
  const { state, progress, reason, counters, remainingMs, skipped, badRecord, lastFault } = job;
  const stages = job.stages.map(({ progress: share, ...stage }) => ({
    ...stage,
    percent: percentOf(stage.state, share),
  }));
  return {
    ...{ state, percent: percentOf(state, progress), files: job.documents, reason, counters },
    ...{ remainingMs, skipped, badRecord, lastFault },
    ...(stages.length > 0 && { stages }),
    ...(job.parent !== '' && { parent: job.parent }),
  };
}
