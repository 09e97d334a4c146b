import { parseAttemptId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { JobStatus, Masters } from '@synod/sdk';
import { type BadRecord, type Group, type Job, type JobDetails, pageOf, type RequestOf, type ResultOf } from '../api';
import { groupsByError, patternOf } from './groups';

/** Number of records that are shown for one error. */
const EXAMPLES_MAX = 10;
/** Start of a message, up to the name of the document. The master reports the error only within this sentence. */
const PLACE = /^(\w+) failed on (?:the key )?"(?:[^"\\]|\\.)*"(?: at \w+ \d+ of )?/;
const ENDED: readonly Job['state'][] = ['succeeded', 'failed', 'cancelled'];

/** Returns one page of jobs, newest first. */
export async function listJobs(
  client: Pick<Masters, 'list'>,
  { filter, skip }: RequestOf<'jobs'>,
): Promise<ResultOf<'jobs'>> {
  const jobs = (await client.list())
    .filter(({ state }) => filter === 'all' || (filter === 'running' ? !ENDED.includes(state) : state === filter))
    .reverse();
  const page = pageOf(jobs, skip);
  return { ...page, rows: page.rows.map(summaryOf) };
}

export async function readJob(client: Masters, id: string): Promise<JobDetails> {
  const { job, skipped, timeline } = await client.details(id);
  const { output, reason, inputBytes, maps, reduces, counters, badRecord, parent } = job;
  return {
    ...summaryOf(job),
    ...{ output, reason, inputBytes, maps, reduces, counters, parent },
    stages: job.stages.map((stage) =>
      stage.state === 'waiting' && ENDED.includes(job.state) ? { ...stage, state: 'unstarted' } : stage,
    ),
    badRecords: [badRecord === undefined ? [] : [badRecord], skipped].flatMap(groupRecords),
    skippedCount: job.skipped,
    timeline: timeline.map(({ nodeId: node, ...span }) => {
      return { ...span, node, kind: parseAttemptId(span.attempt)?.kind ?? 'map' };
    }),
  };
}

/** @throws {SynodError} `failed-precondition` if the job has ended or is committing */
export async function cancelJob(client: Masters, id: string): Promise<object> {
  const { state } = await client.cancel(id);
  if (state === 'cancelled') return {};
  throw new SynodError('failed-precondition', `it is too late to cancel the job; its state is ${state}`);
}

function groupRecords(records: readonly BadRecord[]): Group<BadRecord>[] {
  const namesOf = (record: BadRecord): string[] => {
    const error = errorOf(record);
    const names = [error, `${record.source} ${patternOf(error)}`];
    return record.source ? [...names, record.source] : names;
  };
  return groupsByError(records, namesOf, EXAMPLES_MAX).map((group) => ({
    ...group,
    name: errorOf(group.examples[0]),
  }));
}

/** Returns a record's message without the record and its position. A message of another form stays whole. */
function errorOf({ message, document }: BadRecord): string {
  const [start = '', stage] = PLACE.exec(message) ?? [];
  if (stage === undefined) return message;
  const rest = message.slice(start.length);
  return `${stage} failed${rest.startsWith(`${document}: `) ? rest.slice(document.length) : rest}`;
}

function summaryOf(job: JobStatus): Job {
  const { jobId: id, program, owner, progress, submittedAtMs, elapsedMs, lastFault } = job;
  const state = job.state === 'mapping' && job.stages.length > 0 ? 'running' : job.state;
  return { id, state, program, owner, progress, submittedMs: submittedAtMs, elapsedMs, lastFault };
}
