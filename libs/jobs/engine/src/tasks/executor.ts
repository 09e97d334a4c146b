import { readFileSync } from 'node:fs';
import { confinedFiles, S3Error } from '@synod/files';
import { MemoryLimitError } from '@synod/kernel';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { JobLimits } from '../api/job';
import { type PackedFile, sideFilesIn } from '../user/packed-files';
import { isPipeline } from '../pipeline/plan/definition';
import { queryBuild } from '../pipeline/plan/single-query';
import { pipelineProgram } from '../pipeline/stage/stage-program';
import { builtInProgram } from '../programs/built-in-programs';
import type { Program } from '../programs/program';
import { FetchFailedError } from './fetch-outputs';
import { loadBundle, userProgram } from '../user/user-program';
import { Attempt } from '../attempt/attempt';
import { reportingProgress } from '../attempt/attempt-files';
import type { ExecutorPorts } from '../attempt/ports';
import { AttemptError, type Failure } from '../attempt/failure';
import { isMachineFault } from '../attempt/machine-faults';
import { describeThrown } from '../values/errors';
import type { ExecutorReport, Finished, Order } from '../attempt/orders';
import { runMap } from './run-map';
import { runReduce } from './run-reduce';

/** Kinds of error that would occur on every machine, so that a retry cannot help. */
const PERMANENT: readonly ErrorKind[] = ['invalid-argument', 'permission-denied', 'expired', 'disputed'];
const MESSAGE_CHARACTERS_MAX = 1_000;

/** Runs one attempt at a time, and reports each attempt's outcome. */
export class Executor {
  /** Side files of the latest bundle. */
  private packed: { readonly path: string; readonly files: readonly PackedFile[] } | undefined;

  constructor(private readonly ports: ExecutorPorts) {}

  /** Runs an attempt. The promise never rejects: a failure is sent as a report. */
  async run(order: Order): Promise<void> {
    let report: ExecutorReport;
    try {
      report = await runAttempt(order, this.programOf(order), this.ports);
    } catch (error) {
      report =
        error instanceof FetchFailedError
          ? { kind: 'fetch-failed', sources: error.sources, reason: firstLine(error) }
          : { kind: 'failed', failure: failureOf(error) };
    }
    this.ports.report(report);
  }

  private programOf({ program, settings }: Order): Program {
    if (program.kind === 'built-in') return builtInProgram(program.name, settings);
    const { path } = program;
    if (program.kind === 'query') return pipelineProgram({ build: queryBuild(readFileSync(path)) }, settings);
    if (this.packed?.path !== path)
      this.packed = { path, files: settings.sideFiles === true ? sideFilesIn(readFileSync(path)) : [] };
    const exported = loadBundle(path);
    return isPipeline(exported) ? pipelineProgram(exported, settings) : userProgram(exported, this.packed.files);
  }
}

/** Runs one attempt of a map or reduce task, using a program that is already loaded. */
export async function runAttempt(order: Order, program: Program, ports: ExecutorPorts): Promise<Finished> {
  const files = order.folders === undefined ? ports.fileSystem : await confinedFiles(ports.fileSystem, order.folders);
  const attempt = new Attempt(order, { ...ports, fileSystem: files }, await program.context?.(order, ports));
  try {
    const fileSystem = reportingProgress(files, attempt.progress);
    const context = { memoryBytes: tableBytes(order.settings.limits), ...ports, fileSystem, program, attempt };
    return await (order.kind === 'map' ? runMap(order, context) : runReduce(order, context));
  } finally {
    attempt.strayWork.close();
    attempt.placeFile?.close();
  }
}

/**
 * Returns a reduced size limit for each table of pairs if the job's memory limit is low; otherwise undefined. The job's memory must hold
 * two such tables, space for sorting, and the heap of user code.
 */
function tableBytes({ memoryMb = Infinity }: JobLimits): number | undefined {
  return memoryMb < 1_024 ? (memoryMb * 2 ** 20) / 8 : undefined;
}

/**
 * Classifies an error. Errors from user code or from the input are already classified where they occur. An error that is neither
 * permanent nor a fault of the machine is a bug. Like an error of user code, it fails the job if it repeats.
 */
export function failureOf(error: unknown): Failure {
  if (error instanceof AttemptError) return error.failure;
  // A refusal may be due to the keys of this worker alone.
  if (error instanceof S3Error && !['unavailable', 'invalid-argument'].includes(error.kind))
    return { kind: 'path', message: firstLine(error) };
  const permanent = error instanceof SynodError ? isPermanent(error) : error instanceof MemoryLimitError;
  if (permanent || isMachineFault(error)) return { kind: permanent ? 'input' : 'machine', message: firstLine(error) };
  return { kind: 'user', message: `unexpected error in Synod: ${describeThrown(error).text}` };
}

/** A job waits for room on a full disk. It must not wait for a quota, because its attempts would occupy the workers of all namespaces. */
function isPermanent({ kind, details }: SynodError): boolean {
  return PERMANENT.includes(kind) || details.reason === 'quota-exceeded';
}

function firstLine(error: unknown): string {
  const text = (error as Partial<Error> | undefined)?.message ?? String(error);
  return (text.split('\n', 1)[0] as string).slice(0, MESSAGE_CHARACTERS_MAX);
}
