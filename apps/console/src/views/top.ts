import * as accounts from '@synod/accounts';
import { SynodError } from '@synod/runtime';
import { type Labels, PAGE_ROWS, type RequestOf, type Top, TOP_SORTS, type TopRow } from '../api';
import { shownName } from '../byte-text';
import type { Observer } from '../cluster/observer';

const LABELS = ['user', 'application', 'namespace', 'kind', 'name', 'index', 'shape'] as const;
const HIGHEST = ['cpu', 'conflicts', 'written', 'refusals'] as const;

/** @throws {SynodError} `unavailable` if no storage node answers, because an empty table would say that nobody works */
export async function readTop(observer: Observer, { by, sort, last }: RequestOf<'top'>): Promise<Top> {
  const nodes = await observer.nodesOf('storage-shard');
  const asked = nodes.filter(({ health, address }) => health !== 'silent' && address !== '');
  const report = await accounts.readAccounts(observer.connection.nodes, asked, last);
  if (report.missing.length === asked.length)
    throw new SynodError('unavailable', `no storage node has answered: ${report.missing[0]?.reason ?? 'none runs'}`);
  const { coveredMs, recentStarts } = report;
  const isUneven = recentStarts.some((start) => start.coveredMs < coveredMs / 2);
  const highest = isUneven ? {} : accounts.highestOf(report.accounts);
  return {
    coveredMs,
    recentStarts,
    ownOnly: report.ownOnly,
    missing: [
      ...nodes.filter((node) => !asked.includes(node)).map(({ nodeId }) => nodeId),
      ...report.missing.map(({ node }) => node),
    ],
    highest: HIGHEST.flatMap((figure) => (highest[figure] ? { figure, row: shownRow(highest[figure]) } : [])),
    rows: accounts
      .topRows(report.accounts, { by: by === 'all' ? ['user', 'application', 'shape'] : [by], sort, limit: PAGE_ROWS })
      .map(shownRow),
    slowQueries: report.slowQueries.slice(0, PAGE_ROWS).map(({ labels, plan, advice, ...facts }) => ({
      ...facts,
      labels: shownLabels(labels),
      plan: shownName(plan),
      advice: shownName(advice),
    })),
  };
}

function shownRow(row: accounts.TopRow): TopRow {
  const { failures, cpuShare, latencyMsMax, advice = '' } = row;
  const figures = Object.fromEntries(TOP_SORTS.map((sort) => [sort, row[accounts.SORTS[sort]]])) as TopRow['figures'];
  return { labels: shownLabels(row), figures, failures, cpuShare, latencyMsMax, advice: shownName(advice) };
}

export function shownLabels(labels: Labels): Labels {
  return Object.fromEntries(LABELS.map((name) => [name, labels[name] && shownName(labels[name])]));
}
