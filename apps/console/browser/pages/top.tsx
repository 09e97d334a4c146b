import { type SlowQuery, TOP_GROUPINGS, TOP_SORTS, TOP_WINDOWS, type TopRow, type TopSort } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, numberText, timeText } from '../format';
import { Choices } from '../parts/browse';
import { Names } from '../parts/labels';
import { Loaded, Missing, Panel } from '../parts/panel';
import { type Column, Table } from '../parts/table';
import { useLive } from '../server';

const FORMATS: Partial<Record<TopSort, (value: number) => string>> = {
  cpu: durationText,
  time: durationText,
  latency: durationText,
  written: bytesText,
};

export function Top({ query }: PageProps) {
  const words = useWords().top;
  const by = TOP_GROUPINGS.find((each) => each === query['by']) ?? 'all';
  const sort = TOP_SORTS.find((each) => each === query['sort']) ?? 'cpu';
  const last = TOP_WINDOWS.find((each) => each === query['last']) ?? 'minute';
  const live = useLive('top', { by, sort, last }, { everyMs: 2_000 });
  const place = { page: 'top', query } as const;
  // A screen of medium width has room only for the main figures.
  const columnOf = (figure: TopSort): Column<TopRow> => [
    words.figures[figure],
    (row) => <Figure {...{ row, figure }} />,
    `number ${figure === sort ? 'sorted' : ['cpu', 'calls', 'latency'].includes(figure) ? 'wide' : 'widest'}`,
  ];
  return (
    <div class="grid">
      <Panel name="callers" title={words.title} aside={<Choices {...place} name="last" choices={words.windows} />}>
        <p class="choice">
          <span>{words.groupBy}</span>
          <Choices {...place} name="by" choices={words.groupings} />
        </p>
        <p class="choice">
          <span>{words.sortBy}</span>
          <Choices {...place} name="sort" choices={words.figures} />
        </p>
        <Loaded live={live}>
          {({ rows, highest, missing, ownOnly, coveredMs, recentStarts }) => (
            <>
              <Missing nodes={missing} />
              {recentStarts.length > 0 && (
                <p class="notice anew">
                  {words.anew(
                    recentStarts.map((start) => `${start.node} (${durationText(start.coveredMs)})`).join(', '),
                  )}
                </p>
              )}
              {ownOnly && <p class="notice permission-denied">{words.ownOnly}</p>}
              <dl class="highest" hidden={highest.length === 0}>
                {highest.map(({ figure, row }) => (
                  <div key={figure}>
                    <dt>{words.highest[figure]}</dt>
                    <dd>
                      <Names of={row.labels} />
                    </dd>
                  </div>
                ))}
              </dl>
              <Table
                rows={rows}
                nameOf={({ labels }) => JSON.stringify(labels)}
                empty={words.none}
                columns={[
                  [
                    words.groupings[by],
                    ({ labels, advice, failures, figures }) => (
                      <>
                        <Names of={labels} />
                        {failures > 0 && (
                          <p>
                            <b class="tag silent">{words.failed(numberText(failures), numberText(figures.calls))}</b>
                          </p>
                        )}
                        <Advice text={advice} />
                      </>
                    ),
                    'fill wraps',
                  ],
                  ...TOP_SORTS.map(columnOf),
                ]}
              />
              <p class="hint">{words.covered(durationText(coveredMs))}</p>
            </>
          )}
        </Loaded>
      </Panel>
      {live.result && (
        <Panel name="slow" title={words.slow} aside={<span class="faint">{words.newestFirst}</span>}>
          {live.result.slowQueries.length === 0 && <p class="empty">{words.noSlow}</p>}
          {live.result.slowQueries.map((slow) => (
            <Slow {...slow} />
          ))}
        </Panel>
      )}
    </div>
  );
}

function Figure({ row, figure }: { row: TopRow; figure: TopSort }) {
  const words = useWords().top;
  const value = row.figures[figure];
  if (value === 0) return <span class="faint">0</span>;
  return (
    <>
      {(FORMATS[figure] ?? numberText)(value)}
      {figure === 'cpu' && <small>{Math.round(100 * row.cpuShare)} %</small>}
      {figure === 'latency' && <small>{words.atMost(durationText(row.latencyMsMax))}</small>}
    </>
  );
}

function Slow({
  labels,
  atMs,
  durationMs,
  rowsExamined,
  rowsReturned,
  plan,
  advice,
  client,
  node,
  outcome,
}: SlowQuery) {
  const all = useWords();
  const words = all.top;
  return (
    <div class="record finding">
      <p>
        <time>{timeText(atMs)}</time> <b>{durationText(durationMs)}</b>{' '}
        {outcome !== 'ok' && <b class="tag silent">{all.traces.failed(outcome)}</b>}
      </p>
      <div>
        <Names of={labels} />
        <p class="hint">
          {words.rows(numberText(rowsExamined), numberText(rowsReturned))} · {client} → {node}
          {plan && <span lang="en"> · {plan}</span>}
        </p>
        <Advice text={advice} />
      </div>
    </div>
  );
}

function Advice({ text }: { text: string }) {
  const words = useWords().collections;
  if (text === '') return null;
  return (
    <p class="advice">
      <b class="tag leads">{words.advice}</b> <span lang="en">{text}</span>
    </p>
  );
}
