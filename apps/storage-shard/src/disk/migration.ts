import { rm } from 'node:fs/promises';
import { groupKeyOf } from '@synod/groups';
import type { Entry, Log, PointStore, PointTransaction, StoreReader } from '@synod/runtime';
import { checkStorePages, LevelStore, openStore } from '@synod/store';
import { SHARD_PREFIX_BYTES, SHARD_ROWS } from '../shard-groups';
import { RowKeys, ROWS } from '../state/shard-rows';

/** Amount of copied data between two flushes, in bytes. */
const FLUSH_BYTES = 16 << 20;
/** In format 1, a marker byte follows every eight bytes of a key. The marker is 0xff minus the number of padding bytes. */
const GROUP_BYTES = 8;
const TIMESTAMP_BYTES = 8;

/**
 * Copies an LMDB store of folder format 1 into a new LevelDB store. Leaves the LMDB store unchanged, so an interrupted migration can simply
 * start again.
 * @throws {SynodError} `corrupt` if the LMDB store is damaged
 */
export async function migrateStore(lmdbFolder: string, levelFolder: string, log: Log): Promise<void> {
  log.info('migrating the store to LevelDB', { from: lmdbFolder, to: levelFolder });
  await checkStorePages(lmdbFolder);
  await rm(levelFolder, { recursive: true, force: true });
  const source = await openStore({ folder: lmdbFolder });
  try {
    const target = await LevelStore.open({ folder: levelFolder });
    await copyRows(source.snapshot(), target, log).finally(() => target.close());
  } finally {
    await source.close();
  }
}

async function copyRows(source: StoreReader, target: PointStore, log: Log): Promise<void> {
  // Reading backwards returns the versions of each key oldest first, as `Versions` requires.
  const all = { start: Buffer.alloc(0), end: Buffer.of(0xff), reverse: true };
  let [copied, total] = [0, 0];
  for (const rows = source.range(all)[Symbol.iterator](); rows.next().done !== true;) total++;
  for (const row of source.range(all)) {
    target.transaction((transaction) => copyRow(transaction, row));
    if (++copied < total && target.pendingBytes < FLUSH_BYTES) continue;
    await target.flush();
    log.info('migrated rows', { copied, total, percent: Math.floor((100 * copied) / total) });
  }
}

/** Copies a row. If the row stores an MVCC version in the old layout, converts it to the current layout. */
function copyRow(transaction: PointTransaction, { key, value }: Entry): void {
  const inGroup = groupKeyOf(key);
  if (inGroup[0] !== SHARD_ROWS || inGroup[SHARD_PREFIX_BYTES] !== ROWS.formerVersions)
    return transaction.put(key, value);
  const { versions } = new RowKeys(key.subarray(0, key.length - inGroup.length + SHARD_PREFIX_BYTES));
  const userKey = withoutMarkers(inGroup.subarray(SHARD_PREFIX_BYTES + 1, -TIMESTAMP_BYTES));
  const timestamp = ~key.readBigInt64BE(key.length - TIMESTAMP_BYTES);
  const isDeletion = value[0] === 0;
  versions.putTwice(transaction, userKey, timestamp, isDeletion ? undefined : value.subarray(1));
}

function withoutMarkers(encoded: Buffer): Buffer {
  const groups: Buffer[] = [];
  for (let at = 0; at < encoded.length; at += GROUP_BYTES + 1) {
    const padding = 0xff - encoded.readUInt8(at + GROUP_BYTES);
    groups.push(encoded.subarray(at, at + GROUP_BYTES - padding));
  }
  return Buffer.concat(groups);
}
