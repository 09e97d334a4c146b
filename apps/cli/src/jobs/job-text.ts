import type { JobStatus, StageStatus } from '@synod/sdk';
import { table } from '../format';
import { colorsOf, SYNOD } from '../terminal';
import { countText, durationText } from '../units';

/** Number of running stages that fit into the line of a progress bar. */
const NAMED_STAGES_MAX = 3;

/** Formats a value as one line of JSON. */
export function jsonLine(value: unknown): string {
  return `${JSON.stringify(value, (_, field: unknown) => (typeof field === 'bigint' ? field.toString() : field))}\n`;
}

/** Formats a running job's progress as one line, including the time left and the most recent machine fault. */
export function statusText(job: JobStatus): string {
  const { state, progress, documents, maps, reduces, remainingMs, skipped, lastFault, stages } = job;
  const work =
    state === 'planning' && documents > 0
      ? `${countText(documents, 'file')} listed`
      : `maps ${maps.completed}/${maps.total}`;
  const parts = [`${percentText(progress)} ${stages.length > 0 ? stagesText(stages) : `${state}: ${work}`}`];
  if (reduces.total > 0 && stages.length === 0) parts.push(`reduces ${reduces.completed}/${reduces.total}`);
  if (remainingMs !== undefined) parts.push(`${durationText(Math.ceil(remainingMs / 1_000) * 1_000)} left`);
  if (skipped > 0) parts.push(`${skipped} skipped`);
  if (lastFault !== '') parts.push(`last fault: ${lastFault}`);
  return parts.join(', ');
}

function stagesText(stages: readonly StageStatus[]): string {
  const running = stages.filter(({ state }) => state !== 'waiting' && !hasEnded(state));
  const named = running.slice(0, NAMED_STAGES_MAX).map(({ name, progress }) => `${name} ${percentText(progress)}`);
  const others = running.length > named.length ? [`${running.length - named.length} more running`] : [];
  return [`stages ${finishedText(stages)}`, ...named, ...others].join(', ');
}

/** Returns a message with the location of a successful job's results and the numbers of all that it has left out. */
export function resultText({ jobId, output, reduces, skipped, counters, stages }: JobStatus): string {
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
  const places = stages
    .filter((stage) => stage.output !== '')
    .map(
      ({ rows, name, output, kept }) =>
        `${countText(rows, 'row')} of stage ${name} ${kept ? 'kept in' : 'in'} ${output}\n`,
    );
  return [...(stages.length > 0 ? places : [`${results} in ${output}\n`]), ...notes].join('');
}

/** Formats the state, the faults, the counters and the stages of a job. */
export function jobDetails(job: JobStatus): string {
  const rows = [
    ['job', job.jobId],
    ['program', job.program],
    ['pipeline', job.parent],
    ['state', hasEnded(job.state) ? job.state : statusText({ ...job, lastFault: '' })],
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
  const details = table(rows.filter(([, value]) => value !== ''));
  return job.stages.length === 0 ? details : `${details}\n${stageTable(job)}`;
}

function stageTable(job: JobStatus): string {
  const { bold } = colorsOf(process.stdout);
  const rows = job.stages.map(
    ({ name, state, progress, rows: count, elapsedMs, jobId, after, inputs, output, kept }) => [
      name,
      ...(state === 'waiting'
        ? [hasEnded(job.state) ? 'not run' : state, '', '']
        : [
            (kept ? 'kept' : stateText(state)) + (hasEnded(state) ? '' : ` ${percentText(progress)}`),
            String(count),
            secondsText(elapsedMs),
          ]),
      jobId,
      [...after, ...inputs].join(', '),
      output,
    ],
  );
  return table([['stage', 'state', 'rows', 'time', 'job', 'reads', 'output'].map(bold), ...rows]);
}

export function jobTable(jobs: readonly JobStatus[]): string {
  const { bold } = colorsOf(process.stdout);
  // Jobs have owners only in a secure cluster.
  const ownerHeading = jobs.some(({ owner }) => owner) ? bold('owner') : '';
  const rows = jobs.map(({ jobId, owner, state, program, maps, reduces, elapsedMs, output, stages }) => [
    jobId,
    stateText(state),
    stages.length === 0 ? program : `${program} (stages ${finishedText(stages)})`,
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

function stateText(state: JobStatus['state']): string {
  const { green, red, yellow } = colorsOf(process.stdout);
  return (state === 'succeeded' ? green : hasEnded(state) ? red : yellow)(state);
}

function hasEnded(state: StageStatus['state']): boolean {
  return state === 'succeeded' || state === 'failed' || state === 'cancelled';
}

function finishedText(stages: readonly StageStatus[]): string {
  return `${stages.filter(({ state }) => state === 'succeeded').length}/${stages.length}`;
}

function percentText(share: number): string {
  return `${Math.floor(share * 100)}%`;
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
