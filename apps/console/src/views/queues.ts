import type { Client } from '@synod/client';
import { readableText } from '@synod/service-kit';
import { PAGE_ROWS, type RequestOf, type ResultOf } from '../api';
import { bytesOf, shownValue } from '../byte-text';
import { indentedJson } from '../json-text';

type Queues = Client['queues'];

const DATA_SHOWN_BYTES = 2_048;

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
  const messages = await queues.peek(nameOf(queue), { state, limit: PAGE_ROWS });
  return messages.map(({ id, group, data = null, attempts, enqueuedAtMs, dueAtMs, error }) => {
    const json = Buffer.from(JSON.stringify(data));
    const shown = shownValue(json, DATA_SHOWN_BYTES);
    return {
      id: shownName(id),
      group: group && shownName(group),
      data: { ...shown, text: (shown.cut ? undefined : indentedJson(json)) ?? shown.text },
      attempts,
      enqueuedAtMs,
      dueAtMs,
      error: error && shownValue(Buffer.from(error), Infinity).text,
    };
  });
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

function shownName(name: string): string {
  return readableText(Buffer.from(name));
}

function nameOf(shown: string): string {
  return bytesOf(shown).toString();
}
