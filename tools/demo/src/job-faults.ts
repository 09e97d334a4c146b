import { setTimeout as sleep } from 'node:timers/promises';
import type { JobStatus, Masters, TaskStatus } from '@synod/sdk';
import type { DemoCluster } from './demo-cluster';
import type { Report } from './report';

const POLL_MS = 10;
const READY_MS = 60_000;

/** Running job into which the demo injects faults. */
export interface RunningJob {
  readonly client: Masters;
  readonly jobId: string;
}

/** Kills a worker whose map outputs are still needed, and checks that those map tasks run again. */
export async function killWorker(report: Report, cluster: DemoCluster, running: RunningJob): Promise<void> {
  const holderOf = ({ workers }: JobStatus): string | undefined =>
    workers.find((worker) => worker.unfetchedMapOutputs > 0)?.nodeId;
  const before = await pollUntil(running, (job) => hasMapped(job, 0.3) && holderOf(job) !== undefined);
  const victim = holderOf(before);
  if (victim === undefined) throw new Error(`the job ${before.state} before a worker could be killed`);
  await cluster.supervisor.kill(victim);
  report.killed(victim, `after ${before.maps.completed} of ${before.maps.total} map tasks`);

  const { mapsRerun } = await pollUntil(running, hasEnded);
  const effect = `${mapsRerun} finished map tasks ran again`;
  report.consequence(victim, effect);
  report.check('mapreduce: what a killed worker held was made again', mapsRerun > 0, `${victim} killed; ${effect}`);
  await restart(cluster, victim);
}

/** Kills the leading master when half of the map tasks are done, and checks that the standby master does not repeat finished tasks. */
export async function killMaster(report: Report, cluster: DemoCluster, running: RunningJob): Promise<void> {
  const { client, jobId } = running;
  const before = await pollUntil(running, (job) => hasMapped(job, 0.5));
  if (hasEnded(before)) throw new Error(`the job ${before.state} before its master could be killed`);
  const finished = finishedAttempts(await client.tasks(jobId));
  const killedAt = performance.now();
  await cluster.supervisor.kill(before.master);
  report.killed(before.master, `(the leader) after ${finished.length} of ${before.maps.total} map tasks`);

  const { master } = await client.job(jobId);
  const gapMs = Math.round(performance.now() - killedAt);
  // A repeated task has a new attempt id, so an old id proves that the new leader kept the result.
  const seen = new Set<string>();
  await pollUntil(running, async () => {
    for (const attempt of finishedAttempts(await client.tasks(jobId))) seen.add(attempt);
    return finished.every((attempt) => seen.has(attempt));
  });
  const { mapsRerun } = await pollUntil(running, hasEnded);
  const kept = finished.filter((attempt) => seen.has(attempt)).length;
  const effect = `${master} led after ${gapMs} ms and kept ${kept} of ${finished.length} finished tasks`;
  report.consequence(before.master, effect);
  report.check(
    'mapreduce: the standby master continued the job and repeated no finished task',
    master !== before.master && kept > 0 && kept === finished.length && mapsRerun === 0,
    effect,
  );
  await restart(cluster, before.master);
}

/** Waits until a job meets a condition or ends. Uses polling, because the demo's jobs are short and a watch sends updates too rarely. */
async function pollUntil(
  { client, jobId }: RunningJob,
  condition: (job: JobStatus) => boolean | Promise<boolean>,
): Promise<JobStatus> {
  for (;;) {
    const job = await client.job(jobId);
    if ((await condition(job)) || hasEnded(job)) return job;
    await sleep(POLL_MS);
  }
}

async function restart({ supervisor }: DemoCluster, id: string): Promise<void> {
  await supervisor.start([id]);
  await supervisor.ready(READY_MS, [id]);
}

function hasMapped({ maps }: JobStatus, share: number): boolean {
  return maps.total > 0 && maps.completed >= maps.total * share;
}

function hasEnded({ state }: JobStatus): boolean {
  return state === 'succeeded' || state === 'failed' || state === 'cancelled';
}

function finishedAttempts(tasks: readonly TaskStatus[]): string[] {
  return tasks.filter(({ state }) => state === 'completed').map(({ attempt }) => attempt);
}
