import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { type AttemptLog, type ClusterView, type JobLogs as Logs, PAGE_LOGS } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText } from '../format';
import { CountPager, skipIn } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { useLive } from '../server';

interface JobLogsProps extends Pick<PageProps, 'cluster' | 'query'> {
  readonly id: string;
  readonly isRunning: boolean;
}

export function JobLogs({ id, isRunning, cluster, query }: JobLogsProps): JSX.Element {
  const words = useWords().job;
  const live = useLive('jobLogs', { id, skip: skipIn(query, 'logs') }, { everyMs: isRunning ? 3_000 : 30_000 });
  const contentOf = (logs: Logs): JSX.Element => {
    const lost = lostWorkers(logs, cluster);
    return (
      <>
        {lost.length > 0 && <p class="notice">{words.lostLogs(lost.join(', '))}</p>}
        {logs.count === 0 && lost.length === 0 && <p class="empty">{words.noLogs}</p>}
        {logs.rows.map((log) => (
          <Log key={log.attempt} {...log} />
        ))}
        <CountPager page="jobs" query={query} name="logs" of={logs} size={PAGE_LOGS} />
      </>
    );
  };
  return (
    <Panel name="job-logs" title={words.logs}>
      <Loaded live={live}>{contentOf}</Loaded>
    </Panel>
  );
}

/** Returns the workers of a job that cannot have sent their logs. A worker keeps them only in its memory. */
function lostWorkers({ quietWorkers }: Logs, { nodes }: ClusterView): string[] {
  const isLost = ({ node, sinceMs }: Logs['quietWorkers'][number]): boolean => {
    const worker = nodes.find(({ role, id }) => role === 'mapreduce-worker' && id === node);
    if (worker === undefined || worker.health === 'silent' || worker.health === 'not-ready') return true;
    return (worker.vitals?.startedMs ?? 0) > sinceMs;
  };
  return quietWorkers.filter(isLost).map(({ node }) => node);
}

/** Shows the end of a log, and follows it as it grows, unless the visitor has scrolled up. */
function Log({ attempt, node, text, droppedBytes, hasFailed }: AttemptLog): JSX.Element {
  const words = useWords().job;
  const box = useRef<HTMLPreElement>(null);
  const follows = useRef(true);
  // The browser also forgets the position when a new log moves this one down the list.
  useLayoutEffect(() => {
    if (follows.current) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  const noteScroll = ({
    currentTarget: { scrollTop, clientHeight, scrollHeight },
  }: {
    currentTarget: Element;
  }): void => {
    follows.current = scrollTop + clientHeight >= scrollHeight - 1;
  };
  return (
    <div class="version">
      <p class="hint">
        {hasFailed && <b class="tag silent">{words.outcomes.failed}</b>} {`${attempt} · ${node}`}
        {droppedBytes > 0 && ` · ${words.dropped(bytesText(droppedBytes))}`}
      </p>
      <pre ref={box} tabIndex={0} onScroll={noteScroll}>
        {text}
      </pre>
    </div>
  );
}
