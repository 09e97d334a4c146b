import { JOB_FILTERS } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { durationText, numberText, timeText } from '../format';
import { Choices } from '../parts/browse';
import { ENDED, JobState } from '../parts/job-state';
import { CountPager, skipIn } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { Progress, Table } from '../parts/table';
import { linkTo, type Place } from '../place';
import { useLive } from '../server';
import { JobPage } from './job';

export function Jobs({ cluster, query }: PageProps) {
  return query['job'] === undefined ? (
    <JobList query={query} />
  ) : (
    <JobPage key={query['job']} id={query['job']} cluster={cluster} query={query} />
  );
}

function JobList({ query }: { query: Place['query'] }) {
  const words = useWords().job;
  const filter = JOB_FILTERS.find((each) => each === query['filter']) ?? 'all';
  const live = useLive('jobs', { filter, skip: skipIn(query) });
  const title = live.result === undefined ? words.list : words.count(numberText(live.result.count));
  return (
    <Panel
      name="jobs"
      title={title}
      aside={<Choices page="jobs" query={query} name="filter" choices={words.filters} />}
    >
      <Loaded live={live}>
        {(listed) => (
          <>
            <Table
              rows={listed.rows}
              nameOf={({ id }) => id}
              empty={filter === 'all' ? words.none : words.noneFiltered}
              columns={[
                [
                  words.id,
                  ({ id }) => (
                    <a href={linkTo('jobs', { job: id })}>
                      <code>{id}</code>
                    </a>
                  ),
                ],
                [words.program, ({ program }) => <span class="line">{program}</span>, 'half'],
                listed.rows.some(({ owner }) => owner) && [words.owner, ({ owner }) => owner, 'wide'],
                [
                  words.state,
                  (job) => (
                    <>
                      <JobState job={job} />
                      {ENDED[job.state] === undefined && job.lastFault && (
                        <span class="fault" lang="en">
                          {job.lastFault}
                        </span>
                      )}
                    </>
                  ),
                ],
                [words.progress, ({ progress }) => <Progress share={progress} label={words.progress} />, 'half wide'],
                [words.submitted, ({ submittedMs }) => timeText(submittedMs), 'number wide'],
                [words.elapsed, ({ elapsedMs }) => durationText(elapsedMs), 'number wide'],
              ]}
            />
            <CountPager page="jobs" query={query} of={listed} />
          </>
        )}
      </Loaded>
    </Panel>
  );
}
