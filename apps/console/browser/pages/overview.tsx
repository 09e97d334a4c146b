import { type ClusterEvent, type ResultOf, WORK_KINDS, type WorkKind } from '../../src/api';
import { linearScale, logarithmicScale } from '../../src/scale';
import { type PageProps, useWords } from '../context';
import { clockText, durationText, numberText, timeText } from '../format';
import { Backups } from '../parts/backups';
import { BrokenLinks } from '../parts/broken-links';
import { Axis, Plot, RangeChoice, rangeMsOf, usePointer } from '../parts/chart';
import { Findings } from '../parts/findings';
import { LocateField } from '../parts/locator';
import { NodeName, useNodeActions } from '../parts/node';
import { Loaded, Panel } from '../parts/panel';
import { Ring } from '../parts/ring';
import { useLive } from '../server';
import type { Words } from '../text/en';

const EVENTS_SHOWN = 30;
/** Time window in which node starts are merged into one line of the event list. */
const SAME_START_MS = 20_000;

export function Overview({ cluster, query, refresh }: PageProps) {
  const words = useWords();
  const rates = useLive('rates', { rangeMs: rangeMsOf(query) }, { everyMs: 2_000 });
  const { buttonsOf, notices } = useNodeActions(refresh);
  const roles = [...new Set(cluster.nodes.map(({ role }) => role))];
  const events = sentencesOf(cluster.events, words).slice(0, EVENTS_SHOWN);
  return (
    <div class="grid overview">
      <BrokenLinks cluster={cluster} />
      {!cluster.restricted && <Findings cluster={cluster} />}
      <Panel name="rates" title={words.rates} aside={<RangeChoice page="overview" query={query} />}>
        <Loaded live={rates}>
          {(all) => (
            <div class="charts">
              {WORK_KINDS.map((kind) => (
                <Rate key={kind} kind={kind} {...all[kind]} />
              ))}
            </div>
          )}
        </Loaded>
      </Panel>
      <Panel name="roles" title={words.pages.nodes}>
        {notices}
        {roles.length === 0 && <p class="empty">{words.noNodes}</p>}
        {roles.map((role) => (
          <div key={role} class="role">
            <h3>{words.roles[role]}</h3>
            <ul>
              {cluster.nodes
                .filter((node) => node.role === role)
                .map((node) => (
                  <li key={node.name}>
                    <NodeName node={node} />
                    {buttonsOf(node)}
                  </li>
                ))}
            </ul>
          </div>
        ))}
      </Panel>
      <Panel name="shards" title={words.ring.title}>
        <LocateField />
        <Ring cluster={cluster} />
      </Panel>
      <Panel name="events" title={words.events.title}>
        {events.length === 0 && <p class="empty">{words.events.none}</p>}
        <ol tabIndex={0} aria-label={words.events.title} hidden={events.length === 0}>
          {events.map(({ kind, timeMs, text }) => (
            <li class={kind}>
              <time>{timeText(timeMs)}</time>
              <span>{text}</span>
            </li>
          ))}
        </ol>
      </Panel>
      <Backups cluster={cluster} />
    </div>
  );
}

function Rate({ kind, perSecond, p50Ms, p99Ms }: { kind: WorkKind } & ResultOf<'rates'>[WorkKind]) {
  const words = useWords();
  const { index, marked, events } = usePointer(perSecond);
  const [rate = null, median = null, slowest = null] = [perSecond, p50Ms, p99Ms].map(({ values }) => values[index]);
  const title = words.work[kind];
  const peak = Math.max(0, ...perSecond.values.map((value) => value ?? 0));
  return (
    <div class={`chart ${kind}`} {...events}>
      <h3>{title}</h3>
      <p class="reading">
        <b>{rate === null ? '–' : numberText(rate)}</b> {words.perSecond}
        <span class="peak">{peak > 0 && words.peak(numberText(peak))}</span>
      </p>
      <Plot
        area={perSecond}
        scaleOf={linearScale}
        format={numberText}
        label={`${title}, ${words.perSecond}`}
        marked={marked}
      />
      <p class="quantiles">
        <span class="median">
          {words.median} <b>{median === null ? '–' : durationText(median)}</b>
        </span>
        <span class="slowest">
          p99 <b>{slowest === null ? '–' : durationText(slowest)}</b>
        </span>
      </p>
      <Plot
        area={p99Ms}
        line={p50Ms}
        scaleOf={logarithmicScale}
        format={durationText}
        label={`${title}, ${words.latency}`}
        marked={marked}
      />
      <Axis series={perSecond} marked={marked} />
    </div>
  );
}

/** Returns a sentence for each event, newest first. When three or more nodes start at about the same time, they share one sentence. */
function sentencesOf(events: readonly ClusterEvent[], words: Words) {
  const starts = events.filter(({ kind }) => kind === 'started');
  const groups: ClusterEvent[][] = [];
  for (const start of starts) {
    const group = groups.at(-1);
    if (group !== undefined && (group[0]?.timeMs ?? 0) - start.timeMs < SAME_START_MS) group.push(start);
    else groups.push([start]);
  }
  return events.flatMap((event) => {
    const group = groups.find((each) => each.includes(event)) ?? [];
    if (group.length <= 2) return { ...event, text: sentenceOf(event, words) };
    return event === group.at(-1) ? { ...event, text: words.events.manyStarted(group.length) } : [];
  });
}

function sentenceOf(event: ClusterEvent, { events: words }: Words): string {
  switch (event.kind) {
    case 'leads': {
      const cause = event.previous === '' ? 'leads' : event.previousSilent ? 'leadsAfterSilence' : 'leadsAfterTransfer';
      return words[cause](event.node, clockText(event.timeMs).slice(0, 'HH:MM'.length), event.previous);
    }
    case 'stalled':
      return words.stalled(event.node, durationText(event.delayMs));
    case 'took-shards':
      return words.tookShards(event.node, event.count, event.previous);
    default:
      return words[event.kind](event.node);
  }
}
