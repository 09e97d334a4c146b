import { VALUE_BYTES_MAX } from '@synod/messages';
import type { QueueKeys, Row } from '@synod/queues';
import { type Call, SynodError, waitFor } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import type { Snapshot } from '../api/transactions';
import { ById, readPlace } from './by-id';
import { PermanentError } from './handler-errors';
import { dataOf } from './producer';
import type { Shared } from './shared';

/**
 * Returns the JSON of a handler's value; undefined if the message keeps no result.
 * @throws {PermanentError} if the value cannot be kept, because another attempt would only repeat the handler's side effects
 */
export function resultOf({ resultTtlMs }: Row, value: unknown): string | undefined {
  try {
    return resultTtlMs === undefined ? undefined : dataOf(value, VALUE_BYTES_MAX, 'the result');
  } catch (cause) {
    throw new PermanentError("the handler's result cannot be kept", { cause });
  }
}

/** Returns the JSON of the result of the latest message with an id; undefined if that message is not done. */
export function readResult(
  { store }: Shared,
  keys: QueueKeys,
  id: string,
  limits: () => CallOptions,
): Promise<string | undefined> {
  return store.snapshot((now) => resultAt(now, new ById(store, keys, limits), keys, id), limits());
}

/**
 * Waits until the latest message with an id is done, and returns the JSON of its result. Each step of that message changes its place, so a
 * watch of one key suffices.
 */
export async function awaitResult(
  { store, ports, calls }: Shared,
  keys: QueueKeys,
  id: string,
  call: Call,
): Promise<string> {
  const ending = new AbortController();
  const { signal } = ending;
  const messages = new ById(store, keys, () => ({ signal }));
  const look = (now: Snapshot): Promise<string | undefined> => resultAt(now, messages, keys, id);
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

async function resultAt(now: Snapshot, messages: ById, keys: QueueKeys, id: string): Promise<string | undefined> {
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
