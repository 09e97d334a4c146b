import type { JobProgress, JobState } from '@synod/client';
import { table } from '../format';
import { colorsOf, SYNOD } from '../terminal';
import { countText, durationText } from '../units';

/** Formats a value as one line of JSON. */
export function jsonLine(value: unknown): string {
  return `${JSON.stringify(value, (_, field: unknown) => (typeof field === 'bigint' ? field.toString() : field))}\n`;
}

/** Formats a running job's progress as one line, including the time left and the most recent machine fault. */
export function statusText(job: JobProgress): string {
  const { state, progress, documents, maps, reduces, remainingMs, skipped, lastFault } = job;
  const work =
    state === 'planning' && documents > 0
      ? `${countText(documents, 'file')} listed`
      : `maps ${maps.completed}/${maps.total}`;
  const parts = [`${Math.floor(progress * 100)}% ${state}: ${work}`];
  if (reduces.total > 0) parts.push(`reduces ${reduces.completed}/${reduces.total}`);
  if (remainingMs !== undefined) parts.push(`${durationText(Math.ceil(remainingMs / 1_000) * 1_000)} left`);
  if (skipped > 0) parts.push(`${skipped} skipped`);
  if (lastFault !== '') parts.push(`last fault: ${lastFault}`);
  return parts.join(', ');
}

/** Returns a message with the location of a successful job's results and the numbers of all that it has left out. */
export function resultText({ jobId, output, reduces, skipped, counters }: JobProgress): string {
  const results =
    /^(store|collection):/.test(output) || reduces.total === 0 ? 'results' : countText(reduces.total, 'part');
  const omissions = [
    [skipped, 'record', 'skipped', 'skipped'],
    [counters['keys-left-alone'] ?? 0, 'key', 'changed meanwhile and left alone', 'skipped'],
    [counters['skipped-title-lines'] ?? 0, 'title line', 'skipped', 'logs'],
  ] as const;
  const notes = omissions.map(([count, noun, fate, command]) =>
    count === 0 ? '' : `${countText(count, noun)} ${fate}; see "${SYNOD} mr ${command} ${jobId}"\n`,
  );
  return `${results} in ${output}\n${notes.join('')}`;
}

/** Formats the state, the faults and the counters of a job. */
export function jobDetails(job: JobProgress): string {
  const ended = job.state === 'succeeded' || job.state === 'failed' || job.state === 'cancelled';
  const rows = [
    ['job', job.jobId],
    ['program', job.program],
    ['state', ended ? job.state : statusText({ ...job, lastFault: '' })],
    ['reason', job.reason],
    ['output', job.output],
    ['time', secondsText(job.elapsedMs)],
    ['skipped', String(job.skipped)],
    ['machine faults', String(job.machineFaults)],
    ['last fault', job.lastFault],
    ...Object.keys(job.counters)
      .sort()
      .map((name) => [name, String(job.counters[name])]),
  ];
  return table(rows.filter(([, value]) => value !== ''));
}

export function jobTable(jobs: readonly JobProgress[]): string {
  const { bold, green, red, yellow } = colorsOf(process.stdout);
  const colors: Partial<Record<JobState, (text: string) => string>> = { succeeded: green, failed: red, cancelled: red };
  // Jobs have owners only in a secure cluster.
  const ownerHeading = jobs.some(({ owner }) => owner) ? bold('owner') : '';
  const rows = jobs.map(({ jobId, owner, state, program, maps, reduces, elapsedMs, output }) => [
    jobId,
    (colors[state] ?? yellow)(state),
    program,
    `${maps.completed}/${maps.total}`,
    `${reduces.completed}/${reduces.total}`,
    secondsText(elapsedMs),
    output,
    owner,
  ]);
  return table([
    [...['job', 'state', 'program', 'maps', 'reduces', 'time', 'output'].map(bold), ownerHeading],
    ...rows,
  ]);
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
