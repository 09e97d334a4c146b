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
import {
  type Group,
  type Message,
  PAGE_ROWS,
  type QueueLimits,
  type RequestOf,
  type ResultOf,
  type Shown,
} from '../api';
import { bytesOf, shownName, shownValue } from '../byte-text';
import { indentedJson } from '../json-text';
import { groupsOf } from './groups';

type Queues = Client['queues'];

const DATA_SHOWN_BYTES = 2_048;
/** Number of dead letters that are grouped. Each row has a few KiB at most, because large data lies apart. */
const GROUPED_MAX = 1_000;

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

export async function listMessages(
  queues: Queues,
  { queue, state }: RequestOf<'messages'>,
): Promise<ResultOf<'messages'>> {
  return (await queues.peek(nameOf(queue), { state, limit: PAGE_ROWS })).map(shownMessage);
}

export function groupDeadLetters(synod: Client, { queue }: RequestOf<'deadGroups'>): Promise<ResultOf<'deadGroups'>> {
  const keys = queueKeys(nameOf(queue), synod.namespace);
  return synod.stored.snapshot(async (now) => {
    const letters: FoundMessage[] = [];
    for await (const letter of scanMessages(now, keys, ['dead'])) {
      letters.push(letter);
      if (letters.length > GROUPED_MAX) break;
    }
    const found = groupsOf(letters.slice(0, GROUPED_MAX), ({ row }) => row?.error?.split('\n', 1)[0] ?? '', PAGE_ROWS);
    // The groups share one page of examples, because the data of each may take a read.
    const othersMax = Math.floor(PAGE_ROWS / found.length) - 1;
    const shown = async (letter: FoundMessage): Promise<Message> => shownMessage(await messageOf(now, keys, letter));
    const groups = found.map(async ({ examples: [first, ...others], ...group }): Promise<Group<Message>> => ({
      ...group,
      examples: await Promise.all([shown(first), ...others.slice(0, othersMax).map(shown)]),
    }));
    return {
      groups: await Promise.all(groups),
      count: Math.min(letters.length, GROUPED_MAX),
      more: letters.length > GROUPED_MAX,
    };
  });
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

export function enqueue(
  queues: Queues,
  { queue, json, id, group, limitKey, ...numbers }: RequestOf<'enqueue'>,
): Promise<object> {
  const names = { id: id && nameOf(id), group: group && nameOf(group), limitKey: limitKey && nameOf(limitKey) };
  return queues.enqueue(nameOf(queue), parsed(json), { ...names, ...numbers, replace: id !== undefined });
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

export async function handleDeadLetters(
  queues: Queues,
  { queue, action, id }: RequestOf<'deadLetters'>,
): Promise<ResultOf<'deadLetters'>> {
  const [name, chosen] = [nameOf(queue), id === undefined ? {} : { id: nameOf(id) }];
  return {
    count: await (action === 'retry' ? queues.retry(name, chosen) : queues.purge(name, { ...chosen, state: 'dead' })),
  };
}

function shownMessage({ id, group, limitKey, data = null, error, ...rest }: StoredMessage): Message {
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

function nameOf(shown: string): string {
  return bytesOf(shown).toString();
}
