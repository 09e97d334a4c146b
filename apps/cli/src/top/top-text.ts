import type { Highest, Labels, TopRow } from '@synod/accounts';
import { table, widthOf } from '../format';
import { SYNOD } from '../terminal';
import { countText, durationText, sizeText } from '../units';
import { dataText, labelText, numberText } from './cells';
import type { TopView } from './top-view';

type Column = readonly [heading: string, cell: (row: TopRow) => string];

const FIGURES: readonly Column[] = [
  ['CPU', (row) => msText(row.cpuMs)],
  ['TIME', (row) => msText(row.timeMs)],
  ['CALLS', (row) => numberText(row.calls)],
  ['MEAN', (row) => msText(row.latencyMsMean)],
  ['MAX', (row) => msText(row.latencyMsMax)],
  ['EXAMINED', (row) => numberText(row.rowsExamined)],
  ['RETURNED', (row) => numberText(row.rowsReturned)],
  ['WRITTEN', (row) => (row.writtenBytes === 0 ? '0' : sizeText(row.writtenBytes))],
  ['CONFLICTS', (row) => numberText(row.conflicts)],
  ['REFUSED', (row) => numberText(row.refusals)],
];
const LABELS: readonly (readonly [keyof Labels, ...Column])[] = [
  ['user', 'USER', (row) => labelText(row.user)],
  ['application', 'APPLICATION', (row) => labelText(row.application)],
  ['namespace', 'NAMESPACE', (row) => labelText(row.namespace)],
  ['kind', 'DATA', dataText],
  ['shape', 'SHAPE', (row) => labelText(row.shape)],
];
const HIGHEST: Record<keyof Highest, Column> = {
  cpu: ['most processor time', (row) => `${Math.round(100 * row.cpuShare)} %`],
  conflicts: ['most conflicts', (row) => numberText(row.conflicts)],
  written: ['most data written', (row) => sizeText(row.writtenBytes)],
  refusals: ['most refusals', (row) => numberText(row.refusals)],
};
const ADVICE_MAX = 3;

/** @param width number of columns of the terminal, if there is one */
export function topText(view: TopView, part: 'rows' | 'slow queries', width?: number): string {
  const covered = durationText(1_000 * Math.round(view.coveredMs / 1_000));
  const whose = view.ownOnly ? ' Only your own calls are shown; all need the right --operate.' : '';
  const missing = view.missing.map(({ node, reason }) => `The work of ${node} is missing: ${reason}\n`);
  const sections =
    part === 'rows'
      ? [
          highestText(view.highest),
          failuresText(view.rows),
          adviceText(view.rows),
          rowsText(view.rows, width || Infinity),
        ]
      : [view.slowQueries.map(slowText).join('\n') || 'No slow queries.\n'];
  return [`The last ${covered} at the storage nodes.${whose}\n${missing.join('')}`, ...sections]
    .filter(Boolean)
    .join('\n');
}

function highestText(highest: Highest): string {
  return table(
    Object.entries(highest).map(([figure, row]) => {
      const [heading, cell] = HIGHEST[figure as keyof Highest];
      return [heading, cell(row), callerText(row)];
    }),
  );
}

function failuresText(rows: readonly TopRow[]): string {
  return rows
    .filter(({ failures }) => failures > 0)
    .map((row) => {
      const subject = [callerText(row), row.shape && labelText(row.shape)].filter(Boolean).join(', ');
      return `${row.failures} of ${countText(row.calls, 'call')} failed: ${subject}\n`;
    })
    .join('');
}

function adviceText(rows: readonly TopRow[]): string {
  const advice = rows.flatMap((row) =>
    row.advice === undefined
      ? []
      : `For ${dataText(row)}${row.namespace ? ` in ${row.namespace}` : ''}, ${labelText(row.advice)}.\n`,
  );
  const slow = rows.reduce((sum, { slowCalls }) => sum + slowCalls, 0);
  const pointer = slow === 0 ? '' : `${countText(slow, 'slow call')}; see "${SYNOD} top --slow".\n`;
  return [...new Set(advice)].slice(0, ADVICE_MAX).join('') + pointer;
}

/** In a narrow terminal, the names of a row get a line of their own, above its figures. */
function rowsText(rows: readonly TopRow[], width: number): string {
  if (rows.length === 0) return 'No calls.\n';
  const grouped = LABELS.filter(([label]) => rows.some((row) => label in row));
  const named = grouped.filter(([label]) => rows.some((row) => Boolean(row[label])));
  const labels = (named.length > 0 ? named : grouped).map(([, ...column]) => column);
  const linesOf = (columns: readonly Column[]): string[] =>
    table([columns.map(([heading]) => heading), ...rows.map((row) => columns.map(([, cell]) => cell(row)))]).split(
      '\n',
    );
  const wide = linesOf([...FIGURES, ...labels]);
  if (wide.every((line) => widthOf(line) <= width)) return wide.join('\n');
  const figures = linesOf(FIGURES);
  return linesOf(labels)
    .map((line, at) => line && `${line}\n  ${figures[at]}`)
    .join('\n');
}

function slowText(query: TopView['slowQueries'][number]): string {
  const { atMs, durationMs, cpuMs, rowsExamined, rowsReturned, plan, advice, client, node, outcome } = query;
  const heading = `${new Date(atMs).toISOString()}  ${msText(durationMs)}  ${labelText(query.shape)}\n`;
  const facts = [
    ['caller', `${callerText(query)}, from ${client}`],
    ['work', `${rowsExamined} rows examined, ${rowsReturned} returned, ${msText(cpuMs)} of processor time at ${node}`],
    ['plan', plan && labelText(plan)],
    ['advice', advice && labelText(advice)],
    ['outcome', outcome === 'ok' ? '' : outcome],
  ];
  return heading + table(facts.filter(([, text]) => text !== '').map((fact) => ['', ...fact]));
}

function callerText(labels: Partial<Labels>): string {
  const named = (['user', 'application', 'namespace'] as const).filter((name) => labels[name]);
  return [...named.map((name) => `${name} ${labelText(labels[name])}`), dataText(labels)].join(', ');
}

function msText(ms: number): string {
  return ms >= 1_000 ? `${(ms / 1_000).toFixed(ms < 100_000 ? 1 : 0)}s` : `${ms.toFixed(ms < 10 ? 1 : 0)}ms`;
}
