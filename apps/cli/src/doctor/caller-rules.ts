import type { Labels, TopRow } from '@synod/accounts';
import { QUOTA_WARNING_SHARE } from '@synod/metadata';
import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { type Facts, type Finding, warning } from './facts';

/** Processor time in a minute from which a caller matters. In a quiet cluster, any caller has most of the time. */
const CPU_MS_MIN = 2_000;
/** Parts of all processor time from which a caller dominates, and from which a query is reported. */
const CPU_SHARE_MIN = { caller: 0.5, query: 0.25 };
/** Numbers of examined rows from which a query is wasteful: for each returned row, and for each call. */
const EXAMINED_MIN = { perRow: 100, perCall: 1_000 };
/** Number of conflicts in a minute, and their part of the calls, from which data is contended. */
const CONFLICTS_MIN = { count: 50, share: 0.1 };

/** Rules about the work of applications. Much work alone is no finding. */
export const CALLER_RULES: readonly ((facts: Facts) => Finding[])[] = [costlyQueries, contention, usedQuotas];

function costlyQueries({ callers }: Facts): Finding[] {
  return (callers?.shapes ?? [])
    .filter(isCostly)
    .map((row) =>
      warning(
        'costly-query',
        `A query of ${callerText(row)} ${shareText(row)}: ${shapeText(row)}. It examined ${countText(row.rowsExamined, 'row')} and returned ${row.rowsReturned}.`,
        `${row.advice === undefined ? 'Narrow its condition, or run it less often' : `In the application, ${row.advice}`}. "${SYNOD} top" shows all callers.`,
      ),
    );
}

function isCostly({ kind, cpuMs, cpuShare, calls, rowsExamined, rowsReturned }: TopRow): boolean {
  const isWasteful = rowsExamined >= Math.max(EXAMINED_MIN.perRow * rowsReturned, EXAMINED_MIN.perCall * calls, 1);
  return kind === 'collection' && isWasteful && cpuMs >= CPU_MS_MIN && cpuShare >= CPU_SHARE_MIN.query;
}

function contention({ callers }: Facts): Finding[] {
  return (callers?.conflicts ?? [])
    .filter(({ data }) => data.kind === 'collection' || data.kind === 'keys')
    .filter(({ data }) => data.conflicts >= Math.max(CONFLICTS_MIN.count, CONFLICTS_MIN.share * data.calls))
    .map(({ data, caller }) =>
      warning(
        'contention',
        `Writers compete for ${dataText(data)}: ${data.conflicts} conflicts in ${countText(data.calls, 'call')} of the last minute, above all those of ${callerText(caller)}.`,
        `Use increment for counters, keep transactions short, or spread the writes; see docs/develop/transactions.md. "${SYNOD} top --sort conflicts" shows more.`,
      ),
    );
}

/** A full namespace is only a warning, because the quota does what its operator has asked for. */
function usedQuotas({ quotas = [] }: Facts): Finding[] {
  return quotas
    .filter(({ usedBytes, limitBytes }) => usedBytes >= QUOTA_WARNING_SHARE * limitBytes)
    .map(({ namespace, usedBytes, limitBytes }) =>
      warning(
        usedBytes >= limitBytes ? 'namespace-full' : 'namespace-nearly-full',
        `The namespace ${namespace} has about ${sizeText(usedBytes)}, and a quota of ${sizeText(limitBytes)}.${usedBytes >= limitBytes ? ' Its writes that add data fail.' : ''}`,
        `"${SYNOD} usage --namespace ${namespace}" shows what to delete, and "${SYNOD} namespace quota ${namespace} --size SIZE" raises the quota.`,
      ),
    );
}

/** Returns sentences about the caller that takes most of the storage nodes' time; undefined if there is none. */
export function dominantCallerText({ callers }: Facts): string | undefined {
  const { busiest, shapes = [] } = callers ?? {};
  if (busiest === undefined || busiest.cpuMs < CPU_MS_MIN || busiest.cpuShare < CPU_SHARE_MIN.caller) return undefined;
  const row = shapes.find(({ user, application }) => user === busiest.user && application === busiest.application);
  const work = row === undefined ? '' : `, above all with ${shapeText(row)}`;
  const advice = row?.advice === undefined ? '' : ` For that query, ${row.advice}.`;
  return `The calls of ${callerText(busiest)} ${shareText(busiest)}${work}.${advice}`;
}

export function callerText({ user, application }: Partial<Labels>): string {
  const program = application ? `application ${JSON.stringify(application)}` : undefined;
  if (!user) return program ?? 'clients without a name';
  return `user ${JSON.stringify(user)}${program === undefined ? '' : ` (${program})`}`;
}

export function dataText({ namespace, kind, name }: Partial<Labels>): string {
  const isNamed = kind === 'collection' || kind === 'queue';
  const data = isNamed ? `${kind} ${JSON.stringify(name)}` : kind === 'keys' ? 'keys of kv' : "Synod's own rows";
  return namespace ? `${data} in namespace ${namespace}` : data;
}

function shapeText(row: TopRow): string {
  return `${row.shape ? `"${row.shape}"` : 'various calls'} on ${dataText(row)}`;
}

function shareText({ cpuShare }: TopRow): string {
  return `took ${Math.round(100 * cpuShare)} % of the processor time for requests in the last minute`;
}
