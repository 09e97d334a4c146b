import type { NodeView, NodeVitals, Series } from '../../src/api';
import { bytesScale, logarithmicScale } from '../../src/scale';
import { type PageProps, useWords } from '../context';
import { bytesText, durationText, timeText } from '../format';
import { Axis, Plot, type PlotProps, RangeChoice, rangeMsOf, usePointer } from '../parts/chart';
import { NodeName, useNodeActions } from '../parts/node';
import { Loaded, Panel } from '../parts/panel';
import { Table } from '../parts/table';
import type { Place } from '../place';
import { useLive } from '../server';

const SLOWLY = { everyMs: 2_000 };

export function Nodes({ cluster, query, refresh }: PageProps) {
  const all = useWords();
  const words = all.nodes;
  const { buttonsOf, notices } = useNodeActions(refresh);
  const chosen = cluster.nodes.find(({ name }) => name === query['node']) ?? cluster.nodes[0];
  const measured = (text: (vitals: NodeVitals) => string) => (node: NodeView) =>
    node.vitals ? text(node.vitals) : '–';
  const hasActions = cluster.nodes.some(({ actions }) => actions.length > 0);
  return (
    <div class="grid">
      <Panel name="node-list" title={words.list} aside={hasActions && <span class="faint">{words.development}</span>}>
        {notices}
        {cluster.restricted && <p class="notice permission-denied">{words.restricted}</p>}
        <Table
          rows={cluster.nodes}
          nameOf={({ name }) => name}
          chosen={chosen?.name}
          empty={all.noNodes}
          columns={[
            [all.node, (node) => <NodeName node={node} />],
            [words.address, ({ address }) => <code class="faint">{address}</code>, 'widest'],
            [
              words.uptime,
              measured(({ startedMs }) => durationText(Math.max(0, Date.now() - startedMs))),
              'number widest',
            ],
            [
              words.memory,
              measured(({ memoryBytes }) => bytesText(memoryBytes)),
              hasActions ? 'number wide' : 'number',
            ],
            [words.diskFree, measured(diskText), 'number wide'],
            [
              words.loopDelay,
              measured(({ loopDelayMs }) => (loopDelayMs === undefined ? '–' : durationText(loopDelayMs))),
              'number wide',
            ],
            hasActions && [words.actions, buttonsOf, 'number'],
          ]}
        />
      </Panel>
      {chosen && (
        <div class="grid thirds">
          <Measurements node={chosen} query={query} />
          <Log node={chosen} />
        </div>
      )}
    </div>
  );
}

function diskText({ diskFreeBytes, diskTotalBytes }: NodeVitals): string {
  return diskTotalBytes === 0 ? '–' : `${bytesText(diskFreeBytes)} / ${bytesText(diskTotalBytes)}`;
}

function Measurements({ node, query }: { node: NodeView; query: Place['query'] }) {
  const words = useWords().nodes;
  const live = useLive('nodeHistory', { node: node.name, rangeMs: rangeMsOf(query) }, SLOWLY);
  const { vitals } = node;
  return (
    <Panel
      name="measurements"
      title={node.id}
      aside={<RangeChoice page="nodes" query={query} />}
      {...(query['node'] !== undefined && { chosen: node.name })}
    >
      {vitals?.obstacle && (
        <p class="notice">
          {words.obstacle}
          <small lang="en">{vitals.obstacle}</small>
        </p>
      )}
      <Loaded live={live}>
        {({ memoryBytes, loopDelayMs }) => (
          <>
            <Measurement title={words.memory} series={memoryBytes} scaleOf={bytesScale} format={bytesText} />
            <Measurement
              title={words.loopDelay}
              series={loopDelayMs}
              scaleOf={logarithmicScale}
              format={durationText}
            />
          </>
        )}
      </Loaded>
      {vitals && <p class="hint">{words.facts(diskText(vitals), vitals.release, node.address)}</p>}
    </Panel>
  );
}

function Measurement({
  title,
  series,
  scaleOf,
  format,
}: { title: string; series: Series } & Pick<PlotProps, 'scaleOf' | 'format'>) {
  const { index, marked, events } = usePointer(series);
  const value = series.values[index] ?? null;
  return (
    <div class="chart" {...events}>
      <h3>{title}</h3>
      <p class="reading">
        <b>{value === null ? '–' : format(value)}</b>
      </p>
      <Plot area={series} scaleOf={scaleOf} format={format} label={title} marked={marked} />
      <Axis series={series} marked={marked} />
    </div>
  );
}

function Log({ node }: { node: NodeView }) {
  const words = useWords().nodes;
  return (
    <Panel name="log" title={words.log(node.id)} aside={<span class="faint">{words.newestFirst}</span>}>
      <Loaded live={useLive('nodeLog', { node: node.name }, SLOWLY)}>
        {(lines) =>
          lines.length === 0 ? (
            <p class="empty">{words.noLog}</p>
          ) : (
            <ol tabIndex={0} aria-label={words.log(node.id)}>
              {lines.toReversed().map(({ timeMs, level, message, fields }) => (
                <li class={level} lang="en">
                  <time>{timeText(timeMs)}</time>
                  <span>
                    {level !== 'info' && <b>{level} </b>}
                    {message}
                    <span class="faint">
                      {Object.entries(fields)
                        .map(([name, value]) => ` ${name}=${value}`)
                        .join('')}
                    </span>
                  </span>
                </li>
              ))}
            </ol>
          )
        }
      </Loaded>
    </Panel>
  );
}
