import type { Masters } from '@synod/sdk';
import { type AttemptLog, type JobLogs, PAGE_LOGS, pageOf, type RequestOf } from '../api';

/** Returns one page of a job's logs. Those of failed attempts come first, the latest failure before the others. */
export async function readJobLogs(
  client: Pick<Masters, 'details' | 'logs'>,
  { id, skip }: RequestOf<'jobLogs'>,
): Promise<JobLogs> {
  const [{ timeline }, found] = await Promise.all([client.details(id), Array.fromAsync(client.logs(id))]);
  const failedMs = new Map(
    timeline.filter(({ outcome }) => outcome === 'failed').map(({ attempt, endedMs }) => [attempt, endedMs]),
  );
  const logs = found
    .map(({ nodeId, ...log }): AttemptLog => ({ ...log, node: nodeId, hasFailed: failedMs.has(log.attempt) }))
    .sort((a, b) => (failedMs.get(b.attempt) ?? 0) - (failedMs.get(a.attempt) ?? 0));
  const answering = new Set(logs.map(({ node }) => node));
  const quietWorkers = [...Map.groupBy(timeline, ({ nodeId }) => nodeId)]
    .filter(([node]) => !answering.has(node))
    .map(([node, attempts]) => ({ node, sinceMs: Math.min(...attempts.map(({ startedMs }) => startedMs)) }));
  return { ...pageOf(logs, skip, PAGE_LOGS), quietWorkers };
}
