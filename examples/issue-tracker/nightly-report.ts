// The report of each tenant that has open issues: their number, the three with the most votes, and the new issues of the day before `time`.
import { definePipeline, gte } from 'synod/jobs';
import type { Issue, Report, Vote } from './model.js';

const DAY_MS = 86_400_000;

export default definePipeline(({ read, time }) => {
  const news = read<Issue>({ collection: 'tracker-issues', where: { createdAt: gte(new Date(+time - DAY_MS)) } })
    .filter((issue) => issue.createdAt < time)
    .groupBy((issue) => issue.tenant)
    .aggregate(({ count }) => ({ opened: count() }));

  const votes = read<Vote>({ collection: 'tracker-votes' })
    .groupBy((vote) => [vote.tenant, vote.issue])
    .aggregate(({ count }) => ({ votes: count() }));

  read<Issue>({ collection: 'tracker-issues', where: { status: 'open' } })
    .leftJoin(
      votes,
      (issue) => [issue.tenant, issue.number],
      (counted) => counted.key,
    )
    .map(([{ tenant, number, title }, counted]) => ({ tenant, number, title, votes: counted?.votes ?? 0 }))
    .groupBy((issue) => issue.tenant)
    .sorted(
      (issue) => [-issue.votes, issue.number],
      (issues, tenant) => {
        const report = { tenant, open: 0, wanted: [] as Report['wanted'] };
        for (const { number, title, votes } of issues)
          if (report.open++ < 3) report.wanted.push({ number, title, votes });
        return [report];
      },
    )
    .leftJoin(
      news,
      (report) => report.tenant,
      (counted) => counted.key,
    )
    .map(([report, counted]): Report => ({ ...report, time, opened: counted?.opened ?? 0 }))
    .write({ collection: 'tracker-reports', merge: true });
});
