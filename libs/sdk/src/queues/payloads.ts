import { VALUE_BYTES_MAX } from '@synod/messages';
import { isTagged, payloadOfJson, payloadOfValue } from '@synod/queues';
import type { CallOptions } from '../api/options';
import { invalid } from '../arguments';
import type { Store } from './ports';

/** Data or result of a message, as JSON with the tags of records that a person or another program has written. */
export class JsonText {
  readonly payload: string;

  /**
   * @param name name of the text in an error
   * @throws {SynodError} `invalid-argument` if the text is no JSON, is too long, or has a value that a handler would get changed
   */
  constructor(text: string, name: string) {
    checkSize(text, VALUE_BYTES_MAX, name);
    this.payload = payloadOfJson(text, name);
    checkSize(this.payload, VALUE_BYTES_MAX, name);
  }
}

/**
 * Returns the stored text of the data or the result of a message. Await `requireTags` before it commits.
 * @throws {SynodError} `invalid-argument` for a value that is too large, or would not come back as it is
 */
export function payloadOf(value: unknown, bytesMax: number, name = 'the message'): string {
  const payload = value instanceof JsonText ? value.payload : payloadOfValue(value, name);
  checkSize(payload, bytesMax, name);
  return payload;
}

/**
 * Refuses a payload that a connected worker of the previous release could not read.
 * @throws {SynodError} `failed-precondition` until the upgrade is finalized
 */
export async function requireTags(store: Store, payload: string | undefined, limits: () => CallOptions): Promise<void> {
  if (payload !== undefined && isTagged(payload))
    await store.require('tagged-messages', 'a Date, a bigint or bytes in a message or its result', limits());
}

function checkSize(text: string, bytesMax: number, name: string): void {
  if (text.length * 3 <= bytesMax || Buffer.byteLength(text) <= bytesMax) return;
  const advice = 'store the data elsewhere, and send its key';
  throw invalid(`${name} has ${Buffer.byteLength(text)} bytes as JSON: at most ${bytesMax}; ${advice}`);
}
