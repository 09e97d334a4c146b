import { SynodError } from '@synod/runtime';
import {
  type Client,
  type FoundMessage,
  messageOf,
  purgeMessages,
  queueKeys,
  retryMessages,
  scanMessages,
} from '@synod/sdk';
import { type DeadGroup, type Group, type Message, PAGE_ROWS, pageOf, type RequestOf, type ResultOf } from '../api';
import { groupsByError } from './groups';
import { errorIdsOf, nameOf, shownMessage } from './queues';

/** Number of dead letters that are grouped. Each row has a few KiB at most, because large data lies apart. */
const GROUPED_MAX = 1_000;

export function groupDeadLetters(synod: Client, request: RequestOf<'deadGroups'>): Promise<ResultOf<'deadGroups'>> {
  const keys = queueKeys(nameOf(request.queue), synod.namespace);
  return synod.stored.snapshot(async (now) => {
    const letters: FoundMessage[] = [];
    for await (const letter of scanMessages(now, keys, ['dead'])) {
      letters.push(letter);
      if (letters.length > GROUPED_MAX) break;
    }
    const grouped = letters.slice(0, GROUPED_MAX);
    const page = pageOf(groupsByError(grouped, errorIdsOf, GROUPED_MAX), request.skip);
    // The groups share one page of examples, because the data of each may take a read.
    const othersMax = Math.floor(PAGE_ROWS / page.rows.length) - 1;
    const shown = async (letter: FoundMessage): Promise<Message> => shownMessage(await messageOf(now, keys, letter));
    const shownGroup = async ({ name, count, examples: all }: Group<FoundMessage>): Promise<DeadGroup> => {
      const [first, ...others] = all;
      const examples = await Promise.all([shown(first), ...others.slice(0, othersMax).map(shown)]);
      const untilMs = Math.max(...all.map(({ dueAtMs }) => dueAtMs));
      return { name: examples[0].error ?? '', error: name, count, examples, untilMs };
    };
    const rows = await Promise.all(page.rows.map(shownGroup));
    return { ...page, rows, letterCount: grouped.length, more: letters.length > GROUPED_MAX };
  });
}

/** @throws {SynodError} `not-found` if no dead letter fits the choice */
export async function handleDeadLetters(
  { namespace, queueParts: { store } }: Client,
  { queue, action, id, error, untilMs = Infinity, failedAtMs }: RequestOf<'deadLetters'>,
): Promise<ResultOf<'deadLetters'>> {
  const where = (letter: FoundMessage): boolean =>
    letter.dueAtMs <= untilMs &&
    (failedAtMs === undefined || letter.dueAtMs === failedAtMs) &&
    (error === undefined || errorIdsOf(letter).includes(error));
  const choice = { state: 'dead', id: id && nameOf(id), where } as const;
  const change = action === 'retry' ? retryMessages : purgeMessages;
  const count = await change(store, queueKeys(nameOf(queue), namespace), choice, () => ({}));
  if (count === 0) throw new SynodError('not-found', 'the queue has no such dead letter that can be changed');
  return { count };
}
