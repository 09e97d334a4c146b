import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type QuotaView, type Usage as Sizes, USAGE_GROUPINGS, type UsageGrouping } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, numberText, timeText } from '../format';
import { Choices } from '../parts/browse';
import { Names } from '../parts/labels';
import { Loaded, Panel } from '../parts/panel';
import { Progress, Table } from '../parts/table';
import { call, useLive } from '../server';

/** Pause between two calls. Neither call makes the nodes measure more often. */
const EVERY_MS = 2_000;

export function Usage({ query }: PageProps): JSX.Element {
  const words = useWords().usage;
  const by = USAGE_GROUPINGS.find((each) => each === query['by']) ?? 'data';
  const [version, setVersion] = useState(0);
  const { result, failure } = useLive('usage', {}, { everyMs: EVERY_MS, version });
  // If this call fails, the repeated call shows why.
  const measure = (): void => void call('measureUsage', {}).then(() => setVersion((old) => old + 1));
  useEffect(measure, []);
  const usage = result?.usage;
  const isMeasuring = failure === undefined && result?.isMeasuring !== false;
  const aside = (
    <span class="measure">
      <span class="faint">{isMeasuring ? words.measuring : usage && words.measured(timeText(usage.atMs))}</span>
      <button onClick={measure}>{words.measure}</button>
    </span>
  );
  return (
    <div class="grid halves">
      <Panel name="sizes" title={words.title} aside={aside}>
        <Choice query={query} />
        <Loaded live={{ result: usage, failure }}>{(sizes) => <Rows {...{ sizes, by }} />}</Loaded>
      </Panel>
      <div>
        <Quotas />
        {usage && <UnusedIndexes {...usage} />}
      </div>
    </div>
  );
}

function Choice({ query }: Pick<PageProps, 'query'>): JSX.Element {
  const words = useWords();
  return (
    <p class="choice">
      <span>{words.top.groupBy}</span>
      <Choices page="usage" query={query} name="by" choices={words.usage.groupings} />
    </p>
  );
}

function Rows({ sizes, by }: { sizes: Sizes; by: UsageGrouping }): JSX.Element {
  const words = useWords().usage;
  const rows = sizes.rows[by];
  return (
    <>
      {sizes.missing.map(({ count, reason }) => (
        <p class="notice">
          {words.missing(count)} <small lang="en">{reason}</small>
        </p>
      ))}
      {sizes.ownOnly && <p class="notice permission-denied">{words.ownOnly}</p>}
      <Table
        rows={rows}
        nameOf={({ labels }) => JSON.stringify(labels)}
        empty={words.none}
        columns={[
          [words.groupings[by], ({ labels }) => <Names of={labels} />, 'fill wraps'],
          [words.size, ({ bytes }) => bytesText(bytes), 'number sorted'],
          [words.share, ({ share }) => `${Math.round(100 * share)}\u00a0%`, 'number wide'],
          [by === 'index' ? words.entries : words.rows, (row) => numberText(row.rows), 'number'],
          by !== 'index' &&
            rows.some(({ indexBytes }) => indexBytes > 0) && [
              words.inIndexes,
              ({ indexBytes }) => (indexBytes > 0 ? bytesText(indexBytes) : <span class="faint">–</span>),
              'number wide',
            ],
        ]}
      />
      <p class="hint">{words.total(bytesText(sizes.bytes))}</p>
    </>
  );
}

function Quotas(): JSX.Element {
  const words = useWords().usage;
  const live = useLive('quotas', {}, { everyMs: EVERY_MS });
  return (
    <Panel name="quotas" title={words.quotas}>
      <Loaded live={live}>
        {({ quotas, count }) => (
          <>
            {count === 0 && <p class="empty">{words.noQuotas}</p>}
            {quotas.map((quota) => (
              <Quota key={quota.namespace} {...quota} />
            ))}
            {count > quotas.length && <p class="hint">{words.more(count - quotas.length)}</p>}
          </>
        )}
      </Loaded>
      <p class="hint">
        {words.setQuota} <code>synod namespace quota NAME --size 10GiB</code>
      </p>
    </Panel>
  );
}

function Quota({ namespace, usedBytes, limitBytes, state }: QuotaView): JSX.Element {
  const words = useWords().usage;
  const share = usedBytes / limitBytes;
  return (
    <div class={`quota ${state}`}>
      <p>
        <span>
          <bdi>{namespace}</bdi>{' '}
          {state !== 'roomy' && <b class={`tag ${state === 'full' ? 'silent' : 'not-ready'}`}>{words.states[state]}</b>}
        </span>{' '}
        <span>{words.used(bytesText(usedBytes), bytesText(limitBytes), Math.floor(100 * share))}</span>
      </p>
      <Progress share={Math.min(1, share)} label={namespace} />
    </div>
  );
}

function UnusedIndexes({ unused, observedMs }: Sizes): JSX.Element {
  const words = useWords().usage;
  return (
    <Panel name="unused" title={words.unused}>
      {unused === null ? (
        <p class="notice">{words.unusedUnknown}</p>
      ) : (
        <>
          <Table
            rows={unused.indexes}
            nameOf={({ labels }) => JSON.stringify(labels)}
            empty={words.noUnused}
            columns={[
              [words.groupings.index, ({ labels }) => <Names of={labels} />, 'fill wraps'],
              [words.size, ({ bytes }) => bytesText(bytes), 'number'],
            ]}
          />
          {unused.count > unused.indexes.length && (
            <p class="hint">{words.more(unused.count - unused.indexes.length)}</p>
          )}
          <p class="hint">{words.observed(durationText(observedMs))}</p>
        </>
      )}
    </Panel>
  );
}
