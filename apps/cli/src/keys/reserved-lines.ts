// Up to 0.5.0, an export of all keys held the rows of queues and schedules too. Such a file stays importable, but only on request.
import { KeyPrefix, QUEUES_PREFIX, SCHEDULES_PREFIX } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { Bytes, Client, StoreTransaction, Transaction } from '@synod/sdk';
import { escapeBytes } from '../format';
import type { KeyLine } from './key-line';

/** Calls with which an import reads and writes its keys. */
export interface ImportTarget extends Pick<Client, 'snapshot'> {
  readonly kv: Pick<Client['kv'], 'insert' | 'put'>;
  transaction<T>(work: (tx: Omit<Transaction, 'enqueue' | 'cancel' | 'outside'>) => Promise<T>): Promise<T>;
}

/** Returns the line. @throws {SynodError} `invalid-argument` if its key is reserved */
export function checkedLine(
  keys: KeyPrefix,
  line: KeyLine,
  { withQueues }: { readonly withQueues?: boolean },
): KeyLine {
  if (!keys.hides(keys.add(line.key))) return line;
  const name = `the key ${escapeBytes(line.key)} of the file`;
  const isOfQueue = [QUEUES_PREFIX, SCHEDULES_PREFIX].some((prefix) => line.key.indexOf(prefix) === 0);
  if (!isOfQueue) keys.checkKey(line.key, name);
  if (withQueues === true) return line;
  const advice = 'pass --with-queues to bring back the exported messages and schedules, or remove their lines';
  throw new SynodError('invalid-argument', `${name} is reserved for queues; ${advice}`, { reason: 'reserved-key' });
}

/** Returns calls on the keys of a client's namespace that refuse no reserved key. */
export function withQueueRows({ stored, namespace }: Client): ImportTarget {
  const keys = new KeyPrefix(namespace.keys.text, []);
  const storedKey = (key: Bytes): Buffer => keys.add(Buffer.from(key));
  return {
    kv: {
      insert: (key, value, options) => stored.kv.insert(storedKey(key), value, options),
      put: (key, value, options) => stored.kv.put(storedKey(key), value, options),
    },
    snapshot: (work, options) => stored.snapshot((now) => work((now as StoreTransaction).within(keys)), options),
    transaction: (work) => stored.transaction((tx) => work(tx.within(keys))),
  };
}
