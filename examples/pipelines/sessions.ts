import { definePipeline } from 'synod/jobs';

const PAUSE_MS = 30 * 60_000;
export default definePipeline({ params: { clicks: 'clicks.csv', output: 'sessions' } }, ({ read, params }) => {
  read({ files: params.clicks, columns: { user: 'integer', at: 'timestamp' } })
    .groupBy((click) => click.user)
    .sorted((click) => click.at, function* (clicks, user) {
      let session: { user: number; start: Date; end: Date; clicks: number } | undefined;
      for (const { at } of clicks) {
        if (session && +at - +session.end <= PAUSE_MS) session = { ...session, end: at, clicks: session.clicks + 1 };
        else {
          if (session) yield session;
          session = { user, start: at, end: at, clicks: 1 };
        }
      }
      if (session) yield session;
    })
    .write({ folder: params.output });
});
