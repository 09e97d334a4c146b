import { Namespace } from '@synod/messages';
import { QUEUE_BYTES_MAX, QueueKeys } from '@synod/queues';
import { checkText, invalid } from '../arguments';

export const ID_BYTES_MAX = 200;

/** @throws {SynodError} `invalid-argument` unless `given` is text of 1 to `bytesMax` bytes */
export function checkName(given: unknown, name: string, bytesMax: number): asserts given is string {
  checkText(given, name);
  const bytes = Buffer.byteLength(given);
  if (bytes === 0 || bytes > bytesMax) throw invalid(`${name} has ${bytes} bytes: 1 to ${bytesMax}`);
}

export function keysOf(queue: unknown, namespace: Namespace = Namespace.DEFAULT): QueueKeys {
  checkName(queue, 'the name of the queue', QUEUE_BYTES_MAX);
  return new QueueKeys(queue, namespace);
}

/** Returns a key that shares its hash tag with all messages of a group. */
export function groupKeyOf(keys: QueueKeys, group: unknown): string {
  checkName(group, 'group', ID_BYTES_MAX);
  return keys.group(group);
}
