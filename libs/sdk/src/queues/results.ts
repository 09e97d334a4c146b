import { VALUE_BYTES_MAX } from '@synod/messages';
import type { QueueKeys, Row } from '@synod/queues';
import { type Call, SynodError, waitFor } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { Snapshot } from '../api/transactions';
import { ById, readPlace } from './by-id';
import { PermanentError } from './handler-errors';
import { payloadOf, requireTags } from './payloads';
import type { Store, StoreTransaction } from './ports';
import type { Shared } from './shared';

/** Function with which a server refuses the size of a result, before that is converted. */
export type Admit = (bytes: number) => void;

/**
 * Returns the payload of a handler's value; undefined if the message keeps no result. A handler without a value has the result null.
 * @throws {PermanentError} if the value cannot be kept, because another attempt would only repeat the handler's side effects
 */
export async function resultOf(store: Store, { resultTtlMs }: Row, value: unknown): Promise<string | undefined> {
  if (resultTtlMs === undefined) return undefined;
  try {
    const payload = payloadOf(value ?? null, VALUE_BYTES_MAX, 'the result');
    await requireTags(store, payload, () => ({}));
    return payload;
  } catch (cause) {
    if (cause instanceof SynodError && cause.kind === 'unavailable') throw cause;
    throw new PermanentError("the handler's result cannot be kept", { cause });
  }
}

/** Returns the payload of the result of the latest message with an id; undefined if that message is not done. */
export function readResult(
  { store }: Shared,
  keys: QueueKeys,
  id: string,
  limits: () => CallOptions,
  admit: Admit,
): Promise<string | undefined> {
  return store.snapshot((now) => resultAt(now, new ById(store, keys, limits), keys, id, admit), limits());
}

/**
 * Waits until the latest message with an id is done, and returns the payload of its result. Each step of that message changes its place, so a
 * watch of one key suffices.
 */
export async function awaitResult(
  { store, ports, calls }: Shared,
  keys: QueueKeys,
  id: string,
  call: Call,
  admit?: Admit,
): Promise<string> {
  const ending = new AbortController();
  const { signal } = ending;
  const messages = new ById(store, keys, () => ({ signal }));
  const look = (now: Snapshot): Promise<string | undefined> => resultAt(now, messages, keys, id, admit);
  const follow = async (): Promise<string> => {
    for await (const { timestamp } of store.kv.watch(
      { key: keys.place(id) },
      { progress: true, keysOnly: true, signal },
    )) {
      const result = await store.snapshot(look, { at: timestamp, signal, timeoutMs: Infinity });
      if (result !== undefined) return result;
    }
    throw new SynodError('failed-precondition', 'the client is closed; connect again');
  };
  try {
    return await waitFor({ ...ports, closed: calls.closed }, call, follow(), 'the result of the message');
  } finally {
    ending.abort();
  }
}

async function resultAt(
  now: Snapshot,
  messages: ById,
  keys: QueueKeys,
  id: string,
  admit: Admit | undefined,
): Promise<string | undefined> {
  (now as StoreTransaction).buffered.admitBytes = admit;
  const [place, result] = await Promise.all([readPlace(now, keys, id), now.get(keys.result(id))]);
  const found = await messages.follow(now, place);
  const name = `the message ${JSON.stringify(id)}`;
  if (found === undefined && result !== undefined) return result;
  if (found?.row?.resultTtlMs === undefined)
    throw new SynodError(
      'not-found',
      `${name} has no result: it was deleted or not enqueued with resultTtlMs, or that time is over`,
      { reason: 'result-not-found' },
    );
  if (found.state === 'dead')
    throw new SynodError('failed-precondition', `${name} is a dead letter: ${found.row.error}`, {
      reason: 'dead-letter',
    });
  return undefined;
}
