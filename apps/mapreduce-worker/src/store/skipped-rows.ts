// Rows of the records that a task has skipped. A record quotes its input, which may be a file that readers of the store may not read.
import type { BadRecord, Order } from '@synod/engine';
import { OwnerSecret } from '@synod/rpc';
import { FORMATS, SynodError } from '@synod/runtime';

const SEALED = `sealed:${FORMATS.sealedJournal}:`;
const PURPOSE = 'skipped record';

export function encodeSkipped(record: BadRecord, key: Order['recordKey']): string {
  const json = JSON.stringify(record);
  if (key?.seals !== true) return json;
  return SEALED + new OwnerSecret(key.text, '').seal(PURPOSE, Buffer.from(json)).toString('base64');
}

/** @throws {SynodError} `unavailable` if the row has the seal of another key, so that the task moves to another worker */
export function decodeSkipped(row: string, key: Order['recordKey']): BadRecord {
  if (!row.startsWith(SEALED)) return JSON.parse(row) as BadRecord;
  const json = key && new OwnerSecret(key.text, '').open(PURPOSE, Buffer.from(row.slice(SEALED.length), 'base64'));
  if (json === undefined)
    throw new SynodError('unavailable', 'this worker lacks the secret of the skipped records; submit the job again');
  return JSON.parse(json.toString()) as BadRecord;
}
