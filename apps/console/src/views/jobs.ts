import { parseAttemptId } from '@synod/mapreduce';
import type { JobStatus, Masters } from '@synod/sdk';
import { type BadRecord, type Job, type JobDetails, PAGE_ROWS, type RequestOf, type ResultOf } from '../api';
import { groupsOf } from './groups';

/** Limits on the job logs in one response: the number of task attempts, and the total number of characters. */
const LOGS = { attemptsMax: 100, lengthMax: 200_000 };
/** Number of records that are shown for one error. */
const EXAMPLES_MAX = 10;
/** Start of a message, up to the name of the document. The master reports the error only within this sentence. */
const PLACE = /^(\w+) failed on (?:the key )?"(?:[^"\\]|\\.)*"(?: at \w+ \d+ of )?/;
const ENDED: readonly Job['state'][] = ['succeeded', 'failed', 'cancelled'];

/**
 * Returns one page of jobs, newest first. If the requested page is past the end, returns the last page instead. This can happen because
 * masters drop old jobs from the list.
 */
export async function listJobs(
  client: Pick<Masters, 'list'>,
  { filter, skip }: RequestOf<'jobs'>,
): Promise<ResultOf<'jobs'>> {
  const jobs = (await client.list())
    .filter(({ state }) => filter === 'all' || (filter === 'running' ? !ENDED.includes(state) : state === filter))
    .reverse();
  const first = skip < jobs.length ? skip : Math.max(0, jobs.length - PAGE_ROWS);
  return { count: jobs.length, jobs: jobs.slice(first, first + PAGE_ROWS).map(summaryOf) };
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
    badRecords: [badRecord === undefined ? [] : [badRecord], skipped].flatMap((records) =>
      groupsOf(records, errorOf, EXAMPLES_MAX),
    ),
    skippedCount: job.skipped,
    timeline: timeline.map(({ nodeId: node, ...span }) => {
      return { ...span, node, kind: parseAttemptId(span.attempt)?.kind ?? 'map' };
    }),
  };
}

export async function readJobLogs(client: Masters, id: string): Promise<ResultOf<'jobLogs'>> {
  const logs: ResultOf<'jobLogs'>['logs'] = [];
  let room = LOGS.lengthMax;
  for await (const { attempt, nodeId: node, text } of client.logs(id)) {
    if (logs.length === LOGS.attemptsMax) return { logs, cut: true };
    logs.push({ attempt, node, text: text.slice(0, room) });
    room -= text.length;
    if (room < 0) return { logs, cut: true };
  }
  return { logs, cut: false };
}

/** Returns a record's message without the record and its position. A message of another form stays whole. */
function errorOf({ message, document }: BadRecord): string {
  const [start = '', stage] = PLACE.exec(message) ?? [];
  if (stage === undefined) return message;
  const rest = message.slice(start.length);
  return `${stage} failed${rest.startsWith(`${document}: `) ? rest.slice(document.length) : rest}`;
}

function summaryOf(job: JobStatus): Job {
  const { jobId: id, program, owner, progress, submittedAtMs, elapsedMs } = job;
  const state = job.state === 'mapping' && job.stages.length > 0 ? 'running' : job.state;
  return { id, state, program, owner, progress, submittedMs: submittedAtMs, elapsedMs };
}
