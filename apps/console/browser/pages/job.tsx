import { type JobDetails, pageOf } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, numberText, timeText } from '../format';
import { Confirmed, useChange } from '../parts/actions';
import { Examples } from '../parts/examples';
import { ENDED, JobState } from '../parts/job-state';
import { CountPager, skipIn } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { Stages } from '../parts/stages';
import { Progress, Table } from '../parts/table';
import { Timeline } from '../parts/timeline';
import { linkTo } from '../place';
import { call, useLive } from '../server';
import { JobLogs } from './job-logs';

export function JobPage({ id, cluster, query }: { id: string } & Pick<PageProps, 'cluster' | 'query'>) {
  const words = useWords().job;
  const live = useLive('job', { id });
  const job = live.result;
  return (
    <div class="grid">
      <Panel name="job" title={`${words.id} ${id}`} chosen={id} aside={<a href={linkTo('jobs')}>{words.back}</a>}>
        <Loaded live={live}>{(found) => <Summary job={found} />}</Loaded>
      </Panel>
      {job && (
        <>
          {job.stages.length > 0 ? (
            <Panel
              name="stages"
              title={words.stages}
              aside={
                <span class="faint">
                  {words.finished(job.stages.filter(({ state }) => state === 'succeeded').length, job.stages.length)}
                </span>
              }
            >
              <Stages stages={job.stages} />
            </Panel>
          ) : (
            <Panel name="timeline" title={words.timeline}>
              <Timeline attempts={job.timeline} />
            </Panel>
          )}
          <div class="grid halves">
            <div>
              <BadRecords job={job} query={query} />
              <JobLogs {...{ id, cluster, query }} isRunning={ENDED[job.state] === undefined} />
            </div>
            <Panel name="counters" title={words.counters}>
              <Table
                rows={Object.entries(job.counters).sort()}
                nameOf={([name]) => name}
                empty={words.noCounters}
                columns={[
                  [words.counter, ([name]) => <code class="line">{name}</code>, 'fill'],
                  [words.total, ([, value]) => numberText(value), 'number'],
                ]}
              />
            </Panel>
          </div>
        </>
      )}
    </div>
  );
}

function Summary({ job }: { job: JobDetails }) {
  const words = useWords().job;
  const [change, notice] = useChange();
  const { state, maps, reduces } = job;
  const done = (isDone: boolean) => ({ share: Number(isDone), note: '' });
  const tasks = ({ completed, total }: JobDetails['maps']) => ({
    share: total === 0 ? Number(state === 'succeeded') : completed / total,
    note: total === 0 ? '' : `${numberText(completed)} / ${numberText(total)}`,
  });
  const phases = [
    ['planning', done(maps.total > 0 || state === 'succeeded')],
    ['mapping', tasks(maps)],
    ['reducing', tasks(reduces)],
    ['committing', done(state === 'succeeded')],
  ] as const;
  const facts = [
    [words.state, <JobState job={job} />],
    [words.program, job.program],
    [
      words.pipeline,
      job.parent && (
        <a href={linkTo('jobs', { job: job.parent })}>
          <code>{job.parent}</code>
        </a>
      ),
    ],
    [words.owner, job.owner],
    [words.submitted, timeText(job.submittedMs)],
    [words.elapsed, durationText(job.elapsedMs)],
    [words.input, bytesText(job.inputBytes)],
    [words.output, job.output && <code>{job.output}</code>],
  ] as const;
  return (
    <>
      <dl>
        {facts
          .filter(([, value]) => value !== '')
          .map(([name, value]) => (
            <div>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
      <ol class="phases">
        {job.stages.length > 0 && (
          <li>
            <Progress share={job.progress} label={words.progress} />
          </li>
        )}
        {job.stages.length === 0 &&
          phases.map(([phase, { share, note }]) => (
            <li aria-current={phase === state && 'step'}>
              <span>
                {words.phases[phase]} <span class="faint">{note}</span>
              </span>
              <Progress share={share} label={words.phases[phase]} />
            </li>
          ))}
      </ol>
      {job.reason && (
        <p class="notice" lang="en">
          {job.reason}
        </p>
      )}
      {job.lastFault && state !== 'succeeded' && (
        <p class="notice fault">
          {words.lastFault} <span lang="en">{job.lastFault}</span>
        </p>
      )}
      {notice}
      {/* Cancelling a stage would cancel its whole pipeline. */}
      {ENDED[state] === undefined && state !== 'committing' && job.parent === '' && (
        <p class="buttons">
          <Confirmed
            label={words.cancel}
            confirmation={words.reallyCancel}
            refusal={words.keep}
            action={() => change(call('cancelJob', { id: job.id }))}
          />
        </p>
      )}
    </>
  );
}

function BadRecords({
  job: { badRecords, skippedCount, state },
  query,
}: { job: JobDetails } & Pick<PageProps, 'query'>) {
  const words = useWords().job;
  const aside = skippedCount > 0 && <span class="faint">{words.skipped(numberText(skippedCount))}</span>;
  const listed = badRecords.reduce((sum, { count }) => sum + count, 0);
  const groups = pageOf(badRecords, skipIn(query, 'errors'));
  return (
    <Panel name="records" title={words.badRecords} aside={aside}>
      {badRecords.length === 0 && <p class="empty">{state === 'failed' ? words.noneListed : words.noBadRecords}</p>}
      {listed < skippedCount && <p class="hint">{words.listedOnly(numberText(listed))}</p>}
      {groups.rows.map((group) => {
        const [{ source, message }] = group.examples;
        return (
          <div class="record">
            <b class="tag silent">{numberText(group.count)} ×</b> {source && <code class="source">{source}</code>}
            <p lang="en">{group.count > 1 ? group.name : message}</p>
            <Examples of={group}>
              {({ document, offset, preview, message: own }) => (
                <>
                  {own !== message && (
                    <p class="hint" lang="en">
                      {own}
                    </p>
                  )}
                  {document && <p class="hint">{words.position(document, numberText(offset))}</p>}
                  {preview && <pre tabIndex={0}>{preview}</pre>}
                </>
              )}
            </Examples>
          </div>
        );
      })}
      <CountPager page="jobs" query={query} name="errors" of={groups} />
    </Panel>
  );
}
