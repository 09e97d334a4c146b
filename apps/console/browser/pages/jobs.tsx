import { JOB_FILTERS, PAGE_ROWS } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { durationText, numberText, timeText } from '../format';
import { Choices, Pager } from '../parts/browse';
import { JobState } from '../parts/job-state';
import { Loaded, Panel } from '../parts/panel';
import { Progress, Table } from '../parts/table';
import { linkTo, type Place } from '../place';
import { useLive } from '../server';
import { JobPage } from './job';

export function Jobs({ query }: PageProps) {
  return query['job'] === undefined ? <JobList query={query} /> : <JobPage key={query['job']} id={query['job']} />;
}

function JobList({ query }: { query: Place['query'] }) {
  const words = useWords().job;
  const filter = JOB_FILTERS.find((each) => each === query['filter']) ?? 'all';
  const skip = Math.max(0, Math.floor(Number(query['from']) || 0));
  const live = useLive('jobs', { filter, skip });
  const title = live.result === undefined ? words.list : words.count(numberText(live.result.count));
  return (
    <Panel
      name="jobs"
      title={title}
      aside={<Choices page="jobs" query={query} name="filter" choices={words.filters} />}
    >
      <Loaded live={live}>
        {({ jobs, count }) => (
          <>
            <Table
              rows={jobs}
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
                jobs.some(({ owner }) => owner) && [words.owner, ({ owner }) => owner, 'wide'],
                [words.state, (job) => <JobState job={job} />],
                [words.progress, ({ progress }) => <Progress share={progress} label={words.progress} />, 'half wide'],
                [words.submitted, ({ submittedMs }) => timeText(submittedMs), 'number wide'],
                [words.elapsed, ({ elapsedMs }) => durationText(elapsedMs), 'number wide'],
              ]}
            />
            <Pager page="jobs" query={query} next={skip + PAGE_ROWS < count ? String(skip + PAGE_ROWS) : undefined} />
          </>
        )}
      </Loaded>
    </Panel>
  );
}
