import type { storeV1 } from '@synod/messages';
import { PAGE_RECORDS, parseQuery, REQUEST_FIELDS, sortOptionOf, withAdviceIn } from '@synod/records';
import { tooLarge } from '@synod/runtime';
import type { StoredQuery } from '@synod/sdk';
import {
  ANSWER_BYTES_MAX,
  expiryToWire,
  invalid,
  PAGE_BYTES_MAX,
  pageLimitOf,
  type Plan,
  required,
  type StoreCall,
  type StreamCall,
  type StreamPlan,
} from './plan';
import { answerTooLarge } from './request-ids';
import type { CallRights } from './rights';

/** Joining values that may lead a `$has`, even with `scan`. The query keeps them all in memory. */
export const LEAD_MAX = { values: 250_000, bytes: 64 << 20 };
/** Memory of a live page for each record, besides its text. */
const LIVE_RECORD_BYTES = 256;
/** Size of the tag and the length before a text in a message. */
const FIELD_BYTES = 5;

/** Options of `find` that a request has beside its `Query`. `include` is still JSON. */
interface Shape {
  readonly sort?: ReturnType<typeof sortOptionOf>;
  readonly select?: readonly string[];
  readonly include?: string;
}

export function queryRecords(
  request: storeV1.QueryRecordsRequest__Output,
  rights: CallRights,
): Plan<storeV1.QueryRecordsResponse> {
  const paging = pagingOf(request);
  return querying(request.query, rights, shapeOf(request), async (found, call) => {
    const {
      records,
      cursor = '',
      previous = '',
    } = await found.textPage({ ...paging, ...call.limits() }, PAGE_BYTES_MAX, stepReserver(call));
    return {
      records: records.map(({ record, version, expiresAt }) => ({
        json: record,
        version: String(version),
        ...expiryToWire(expiresAt),
      })),
      cursor,
      previous,
    };
  });
}

export function countRecords(
  { query, limit }: storeV1.CountRecordsRequest__Output,
  rights: CallRights,
): Plan<storeV1.CountRecordsResponse> {
  return querying(query, rights, {}, async (found, call) => ({
    count: await found.boundedCount({ limit: limit || undefined, ...call.limits() }, stepReserver(call)),
  }));
}

export function liveRecords(
  request: storeV1.LiveRecordsRequest__Output,
  rights: CallRights,
): StreamPlan<storeV1.LiveRecordsResponse> {
  const paging = pagingOf(request);
  return querying(request.query, rights, shapeOf(request), (found, call: StreamCall<storeV1.LiveRecordsResponse>) => {
    const pages = found.liveTexts({ ...paging, ...call.stepLimits }, PAGE_BYTES_MAX, call.liveRead);
    return sendAll(call, pages, ({ records, cursor = '', previous = '' }) => {
      const texts = [...records, cursor, previous];
      const bytes = texts.reduce((sum, text) => sum + FIELD_BYTES + Buffer.byteLength(text), 0);
      if (bytes > ANSWER_BYTES_MAX) throw answerTooLarge();
      // The query keeps the rows, and the stream their texts.
      call.keep(2 * bytes + records.length * LIVE_RECORD_BYTES);
      return { records, cursor, previous };
    });
  });
}

export function liveCount(
  { query, limit }: storeV1.LiveCountRequest__Output,
  rights: CallRights,
): StreamPlan<storeV1.LiveCountResponse> {
  const options = { limit: limit || undefined };
  return querying(query, rights, {}, (found, call: StreamCall<storeV1.LiveCountResponse>) =>
    sendAll(call, found.boundedLiveCount({ ...options, ...call.stepLimits }, call.liveRead), (count) => ({ count })),
  );
}

/** Returns a function that reserves the answers of a query's steps as they arrive. They add up, because a kept row keeps its whole answer in memory. */
export function stepReserver(call: StoreCall): (stepBytes?: number) => void {
  let bytes = 0;
  return (stepBytes = PAGE_BYTES_MAX) => call.reserve((bytes += stepBytes));
}

/** Checks a query, and the right to read each of its collections. Returns the plan that opens them, and runs `work`. */
export function querying<Response, Call extends StoreCall = StoreCall>(
  query: storeV1.Query__Output | null,
  rights: CallRights,
  { include, ...shape }: Shape,
  work: (found: StoredQuery, call: Call) => Promise<Response>,
): (call: Call) => Promise<Response> {
  const { collection, condition, scan, index, raw } = required(query, 'query');
  rights.checkCollection('read', collection);
  const written = parseQuery(condition || '{}', include);
  for (const name of written.collections) rights.checkCollection('read', name);
  return async (call) => {
    const open = async (name: string) => [name, await call.collection(name, { raw })] as const;
    const [, own] = await open(collection);
    const related = new Map(await Promise.all(written.collections.map(open)));
    for (const each of related.values()) each.guardLeads(checkLead);
    const { condition: operators, ...relations } = written.bind((name) => related.get(name));
    const found = own.find(operators, { ...shape, ...relations, scan, index: index || undefined });
    return withAdviceIn(REQUEST_FIELDS, work(found, call));
  };
}

/** Converts the field `sort` of a request into the option of the SDK. */
export function sortOf(sort: readonly storeV1.SortField__Output[]): ReturnType<typeof sortOptionOf> {
  const parts = sort.map(({ relevance, descending, ...order }, at) => {
    if (relevance === null) return { ...order, isDescending: descending };
    if (order.field !== '' || descending || order.ignoreCase || order.nullsHigh)
      throw invalid(`sort[${at}] has relevance, which excludes its other fields; the best hit always comes first`);
    return { weights: { ...relevance.weights } };
  });
  return sortOptionOf(parts);
}

function shapeOf({ sort, select, include }: storeV1.QueryRecordsRequest__Output): Shape {
  return { sort: sortOf(sort), ...(select.length > 0 && { select }), ...(include !== '' && { include }) };
}

function pagingOf({ limit, skip, reverse, after, before }: storeV1.QueryRecordsRequest__Output): object {
  if (skip > PAGE_RECORDS.skipMax) throw invalid(`skip is ${skip}: at most ${PAGE_RECORDS.skipMax}; use a cursor`);
  return { limit: pageLimitOf(limit), skip, reverse, after, before };
}

/** Sends the values of a live query. It asks for the next only when the reader wants it, and so gets the newest. */
async function sendAll<Value, Message>(
  { outbox, stepLimits }: StreamCall<Message>,
  values: AsyncIterable<Value>,
  messageOf: (value: Value) => Message,
): Promise<void> {
  for await (const value of values) await outbox.send(messageOf(value));
  // The signal ends the loop without an error, but the caller must learn that no more values will come.
  stepLimits.signal.throwIfAborted();
}

function checkLead(valueCount: number, bytes: number): void {
  if (valueCount <= LEAD_MAX.values && bytes <= LEAD_MAX.bytes) return;
  throw tooLarge(
    `a relation leads with over ${LEAD_MAX.values} joining values or ${LEAD_MAX.bytes >> 20} MiB of them; ` +
      'narrow its where, or add "lead":"parent" to $has',
  );
}
