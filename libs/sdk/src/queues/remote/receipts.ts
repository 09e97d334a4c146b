// A receipt names one attempt at a message, so that any process can go on with it. It grants nothing: it only says where to look, and the
// lease in the message's row decides (invariant `only-the-holder-acknowledges`).
import { decodeRow, type Lease, type QueueKeys } from '@synod/queues';
import { FORMATS } from '@synod/runtime';
import type { BufferedTransaction } from '@synod/store-client';
import { invalid } from '../../arguments';
import { leaseLost } from '../attempt';
import { settingsOf, type WorkSettings } from '../work-options';

export function receiptOf(keys: QueueKeys, { key, row }: Lease, { attemptsMax, backoffMs }: WorkSettings): string {
  // The key is relative to its queue, so no receipt reaches another queue.
  const fields = [FORMATS.receipt, key.toString('latin1', Buffer.byteLength(keys.due)), row.lease?.token];
  return Buffer.from(JSON.stringify([...fields, attemptsMax, backoffMs])).toString('base64url');
}

/**
 * Reads the lease that a receipt names, and returns it with the settings of its worker.
 * @throws {SynodError} `invalid-argument` if the text is no receipt; `failed-precondition` if the attempt is over
 */
export async function readLease(
  tx: BufferedTransaction,
  keys: QueueKeys,
  receipt: string,
): Promise<{ lease: Lease; settings: WorkSettings }> {
  const [format, place, token, attemptsMax, backoffMs] = fieldsOf(receipt);
  if (format !== FORMATS.receipt || typeof place !== 'string' || typeof token !== 'string')
    throw invalid('receipt is not the receipt of a taken message');
  const key = Buffer.concat([Buffer.from(keys.due), Buffer.from(place, 'latin1')]);
  const value = await tx.get(key);
  const row = value && decodeRow({ value: value.toString(), bytes: value });
  if (value === undefined || row?.lease?.token !== token) throw leaseLost();
  return { lease: { key, row, value }, settings: settingsOf({ attemptsMax, backoffMs }) };
}

function fieldsOf(receipt: string): unknown[] {
  try {
    const fields: unknown = JSON.parse(Buffer.from(receipt, 'base64url').toString());
    return Array.isArray(fields) ? fields : [];
  } catch {
    return [];
  }
}
