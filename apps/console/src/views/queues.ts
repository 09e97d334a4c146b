import { hash } from 'node:crypto';
import { jsonOfPayload, jsonOfValue } from '@synod/queues';
import { SynodError } from '@synod/runtime';
import {
  type Client,
  type FoundMessage,
  JsonText,
  type LimitChanges,
  messageOf,
  queueKeys,
  scanMessages,
  type StoredMessage,
} from '@synod/sdk';
import { type Message, PAGE_ROWS, pageOf, type QueueLimits, type RequestOf, type ResultOf, type Shown } from '../api';
import { bytesOf, shownName, shownValue } from '../byte-text';
import { indentedJson } from '../json-text';
import { patternOf } from './groups';

type Queues = Client['queues'];

const DATA_SHOWN_BYTES = 2_048;
/** Time for which a repeated enqueue is recognized. A draft may stay in a tab over a long weekend. */
const SENT_TTL_MS = 7 * 86_400_000;

export async function listQueues(queues: Queues): Promise<ResultOf<'queues'>> {
  return (await queues.list()).map((counts) => ({ ...counts, name: shownName(counts.name) }));
}

export async function listSchedules(queues: Queues): Promise<ResultOf<'schedules'>> {
  return (await queues.schedules()).map(({ name, cron, timeZone, queue, nextAtMs }) => ({
    name: shownName(name),
    cron: shownName(cron),
    timeZone: shownName(timeZone),
    queue: shownName(queue),
    nextAtMs,
  }));
}

/** Lists one page of the messages in a state. It reads the rows before the page too, but not their data. */
export function listMessages(synod: Client, request: RequestOf<'messages'>): Promise<ResultOf<'messages'>> {
  const { queue, state, skip, error } = request;
  const keys = queueKeys(nameOf(queue), synod.namespace);
  return synod.stored.snapshot(async (now) => {
    const found: FoundMessage[] = [];
    for await (const message of scanMessages(now, keys, state === 'dead' ? ['dead'] : ['due', 'held'])) {
      if (message.state === state && (error === undefined || errorIdsOf(message).includes(error))) found.push(message);
      if (found.length > skip + PAGE_ROWS) break;
    }
    const page = pageOf(found, skip);
    const messages = await Promise.all(page.rows.map((message) => messageOf(now, keys, message)));
    return { ...page, rows: messages.map(shownMessage) };
  });
}

/** Returns the ids of the groups to which a dead letter may belong: by the first line of its error, and by the pattern of that line. */
export function errorIdsOf({ row }: FoundMessage): string[] {
  const line = row?.error?.split('\n', 1)[0] ?? '';
  return [`line ${line}`, `pattern ${patternOf(line)}`].map((name) => hash('sha256', name).slice(0, 16));
}

export async function readMessage(
  { queues, stored, namespace }: Client,
  request: RequestOf<'message'>,
): Promise<ResultOf<'message'>> {
  const [queue, id] = [nameOf(request.queue), nameOf(request.id)];
  const message = await queues.get(queue, id);
  if (message !== undefined) return { message: shownMessage(message) };
  const result = await stored.kv.get(queueKeys(queue, namespace).result(id));
  return { result: result === undefined ? undefined : shownJson(jsonOfPayload(result)) };
}

/**
 * Adds a message at most once for each request. The same transaction stores the request's hash among the ids that the queue remembers.
 * The message's own id cannot serve, because a replacement is added again once the first copy has started.
 */
export function enqueue({ namespace, queueParts }: Client, request: RequestOf<'enqueue'>): Promise<object> {
  const { queue, json, id, group, limitKey, priority, delayMs, resultTtlMs } = request;
  const names = { id: id && nameOf(id), group: group && nameOf(group), limitKey: limitKey && nameOf(limitKey) };
  const options = { ...names, priority, delayMs, resultTtlMs, replace: id !== undefined };
  const data = parsed(json);
  const sentKey = queueKeys(nameOf(queue), namespace).id(hash('sha256', JSON.stringify(request)));
  return queueParts.store.transaction(async (tx) => {
    if ((await tx.get(sentKey)) !== undefined) return {};
    await queueParts.producer.enqueueIn(tx, nameOf(queue), data, options, () => ({}));
    tx.put(sentKey, 'sent', { ttlMs: SENT_TTL_MS });
    return {};
  });
}

export async function cancelMessage(queues: Queues, { queue, id }: RequestOf<'cancelMessage'>): Promise<object> {
  if (await queues.cancel(nameOf(queue), nameOf(id))) return {};
  throw new SynodError('not-found', 'the message has started or is gone');
}

export function readQueueSettings(
  queues: Queues,
  { queue }: RequestOf<'queueSettings'>,
): Promise<ResultOf<'queueSettings'>> {
  return queues.settings(nameOf(queue));
}

export function configureQueue(queues: Queues, request: RequestOf<'configureQueue'>): Promise<object> {
  const { queue, perKey = {}, deadLetterTtlMs = null } = request;
  const replacing = ({ concurrency, rate }: QueueLimits): LimitChanges => ({
    concurrency: concurrency ?? null,
    rate: rate ?? null,
  });
  return queues.configure(nameOf(queue), { ...replacing(request), perKey: replacing(perKey), deadLetterTtlMs });
}

export async function pauseQueue(queues: Queues, { queue, paused }: RequestOf<'pauseQueue'>): Promise<object> {
  await queues[paused ? 'pause' : 'resume'](nameOf(queue));
  return {};
}

export async function actOnSchedule(queues: Queues, { name, action }: RequestOf<'scheduleAction'>): Promise<object> {
  await queues[action](nameOf(name));
  return {};
}

export function shownMessage({ id, group, limitKey, data = null, error, ...rest }: StoredMessage): Message {
  return {
    ...rest,
    id: shownName(id),
    group: group && shownName(group),
    limitKey: limitKey && shownName(limitKey),
    data: shownJson(jsonOfValue(data)),
    error: error && shownValue(Buffer.from(error), Infinity).text,
  };
}

function shownJson(text: string): Shown {
  const json = Buffer.from(text);
  const shown = shownValue(json, DATA_SHOWN_BYTES);
  return { ...shown, text: (shown.cut ? undefined : indentedJson(json)) ?? shown.text };
}

function parsed(json: string): JsonText {
  try {
    return new JsonText(json, 'data');
  } catch (error) {
    if (!(error instanceof SynodError) || error.details.reason !== 'invalid-json') throw error;
    throw new SynodError('invalid-argument', 'the data is no JSON; text needs double quotes');
  }
}

export function nameOf(shown: string): string {
  return bytesOf(shown).toString();
}
