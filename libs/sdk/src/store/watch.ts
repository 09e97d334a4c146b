import { isUint8Array } from 'node:util/types';
import { type Change, KEY_BYTES_MAX, type KeyPrefix, type WatchedKeys } from '@synod/messages';
import type { OpenWatch, StoreWatches, WatchOptions } from '@synod/store-client';
import type { ChangeBatch, KeyChange, KeyWatch, KeyWatchOptions } from '../api/watches';
import { bytesOf, checkFields, checkObject, invalid, wrong } from '../arguments';
import type { Calls } from '../calls';
import { endable, Ending } from '../iteration';
import { checkOptions } from '../signatures/guard';
import { WATCH_OPTIONS } from '../signatures/signatures';
import { asBytes, entryOf, expiresAtOf, keyOf } from './values';

interface Opened {
  readonly options: WatchOptions;
  readonly watch: OpenWatch;
}

/** Implements `kv.watch`. Reports wrong arguments when `ready` or the iteration is awaited. */
export function watchOf(
  watches: StoreWatches,
  calls: Calls,
  pageRows: number,
  prefix: KeyPrefix,
  keys: unknown,
  given: unknown,
): KeyWatch {
  const signal = (given as KeyWatchOptions | null | undefined)?.signal;
  const ending = new Ending();
  let hasBegun = false;
  // The executor runs at once, so later changes of the arguments do not matter.
  const opened = new Promise<Opened>((resolve) => {
    const watched = watchedKeysOf(prefix, keys);
    const options = optionsOf(calls, given);
    resolve({ options, watch: watches.open(watched, { ...ending.join(options), pageRows, hidden: prefix.hidden }) });
  });
  const ready = opened
    .then(({ watch }) => watch.ready)
    .catch((error: unknown) => {
      if (!ending.isLeft) throw error;
    });
  // A watch that is never iterated must leave no listener on the caller's signal.
  const rest = (): void => (hasBegun ? undefined : ending.detach());
  ready.then(rest, rest);

  async function* iterate(): AsyncGenerator<ChangeBatch, void> {
    if (signal?.aborted === true) return;
    hasBegun = true;
    const { options, watch } = await opened;
    ending.join({ signal: signal ?? undefined });
    for await (const { changes, cursor, ts, partial } of watch.batches) {
      const own = changes.filter(({ key }) => !prefix.hides(key));
      // The scan of a snapshot has left the hidden keys out already, so no page of it is dropped here.
      if (own.length === 0 && changes.length > 0 && options.progress !== true) continue;
      yield { changes: own.map((change) => changeOf(prefix, change)), cursor, timestamp: ts, partial };
    }
  }
  return Object.assign(endable(iterate, ending), { ready });
}

function watchedKeysOf(namespace: KeyPrefix, given: unknown): WatchedKeys {
  const bytesMax = KEY_BYTES_MAX - namespace.bytes.length;
  const prefixOf = (prefix: unknown): WatchedKeys => {
    const bytes = bytesOf(prefix, 'the prefix', bytesMax);
    namespace.checkPrefix(bytes, 'the prefix');
    return { key: namespace.add(bytes), isPrefix: true };
  };
  if (typeof given !== 'object' || isUint8Array(given)) return prefixOf(given);
  checkFields(given, 'the first argument', ['prefix', 'key']);
  const { prefix, key } = given as { prefix?: unknown; key?: unknown };
  if ((prefix === undefined) === (key === undefined)) throw invalid('a watch takes either a prefix or a key');
  return key === undefined ? prefixOf(prefix) : { key: keyOf(namespace, key), isPrefix: false };
}

function optionsOf(calls: Calls, options: unknown = {}): WatchOptions {
  checkObject(options, 'options');
  checkOptions(calls, 'kv.watch', WATCH_OPTIONS, options);
  const { signal, timeoutUs } = calls.begin(options);
  const flag = (name: string): boolean => {
    const value = options[name] ?? false;
    if (typeof value !== 'boolean') throw wrong(value, name, 'true or false');
    return value;
  };
  const { after } = options;
  if (after != null && typeof after !== 'string' && typeof after !== 'bigint')
    throw wrong(after, 'after', 'the cursor of a batch, or the timestamp of a snapshot');
  return {
    after: after == null || after === '' ? undefined : after,
    snapshot: flag('snapshot'),
    keysOnly: flag('keysOnly'),
    progress: flag('progress'),
    signal,
    timeoutUs: timeoutUs === Infinity ? undefined : timeoutUs,
  };
}

function changeOf(prefix: KeyPrefix, { key: stored, value, version, deadline }: Change): KeyChange {
  const key = prefix.remove(stored);
  if (value !== undefined) return { type: 'put', ...entryOf(key, value), version, expiresAt: expiresAtOf(deadline) };
  const keyBytes = asBytes(key, key);
  return { type: 'delete', key: key.toString(), keyBytes, value, bytes: undefined, version, expiresAt: undefined };
}
