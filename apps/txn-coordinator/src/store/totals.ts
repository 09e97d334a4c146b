import type { storeV1 } from '@synod/messages';
import { DISTINCT_BYTES_MAX, type Fields, periodCall, stringifyRecord, UNITS } from '@synod/records';
import { ANSWER_BYTES_MAX, invalid, type Plan } from './plan';
import { querying, sortOf, stepReserver } from './queries';
import { answerTooLarge } from './request-ids';
import type { CallRights } from './rights';

/** Least size of a group of totals in an answer, and the memory for its objects. */
const GROUP_BYTES = { text: 28, memory: 512 };
/** Most that one call counts in the port's budget. That budget cannot bound larger totals, so they run one at a time. */
const LARGE_TOTALS_BYTES = 12 << 20;
/** Size of a step's answer that decodes to such totals. */
const LARGE_STEP_BYTES = 1 << 20;
/** Estimated size of totals above which their answer is too large in any case. */
const TOTALS_BYTES_MAX = 6 * ANSWER_BYTES_MAX;

export function aggregateRecords(
  { query, by, sum, min, max }: storeV1.AggregateRecordsRequest__Output,
  rights: CallRights,
): Plan<storeV1.AggregateRecordsResponse> {
  return totalling(query, rights, { by, sum, min, max });
}

export function reportRecords(
  { query, each, by, sum, avg, min, max, distinct, sort, limit }: storeV1.ReportRecordsRequest__Output,
  rights: CallRights,
): Plan<storeV1.ReportRecordsResponse> {
  if (sort.some(({ relevance }) => relevance !== null)) throw invalid('the groups of a report have no relevance');
  return totalling(query, rights, {
    each: each || undefined,
    by: by.map(groupOf),
    sum,
    avg,
    min,
    max,
    distinct,
    sort: sortOf(sort),
    limit: limit || undefined,
  });
}

function groupOf({ field, period, timeZone }: storeV1.GroupField__Output, at: number): unknown {
  const unit = UNITS.find((known) => known === period);
  if (unit !== undefined) return periodCall(unit, field, timeZone || 'UTC');
  if (period === '' && timeZone === '') return field;
  throw invalid(`by[${at}].period must be hour, day, week, month or year`);
}

function totalling(
  query: storeV1.Query__Output | null,
  rights: CallRights,
  totals: Fields & { readonly distinct?: readonly string[] },
): Plan<{ groups: string[] }> {
  // Distinct values take memory, but only their number is in the answer.
  const bytesMax = TOTALS_BYTES_MAX + ((totals.distinct ?? []).length > 0 ? DISTINCT_BYTES_MAX : 0);
  return querying(query, rights, {}, async (found, call) => {
    const admit = (groupCount: number, bytes: number): void => {
      if (groupCount * GROUP_BYTES.text > ANSWER_BYTES_MAX || bytes > bytesMax) throw answerTooLarge();
      const memoryBytes = groupCount * GROUP_BYTES.memory + bytes;
      call.reserve(memoryBytes);
      if (memoryBytes > LARGE_TOTALS_BYTES) call.claimLargeTotals();
    };
    const reserveStep = stepReserver(call);
    const admitStep = (bytes?: number): void => {
      reserveStep(bytes);
      if ((bytes ?? 0) > LARGE_STEP_BYTES) call.claimLargeTotals();
    };
    const groups = await found.boundedAggregate({ ...totals, ...call.limits() }, admit, admitStep);
    return { groups: groups.map(stringifyRecord) };
  });
}
