import { isOrderedKey, TTL_MS_MAX, type Write } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { addCursorSecrets, type StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BackupFolder } from './files';
import { type Manifest, readManifest } from './manifest';
import { type CoordinationMoment, savedCoordination } from './coordination-state';
import { readPart, type SavedRow } from './part';
import type { OnProgress } from './progress';
import { RestoreMarker } from './restore-marker';
import { readRestoreTime } from './restore-time';
import { fetchParts, type Scratch } from './scratch';
import { inWorkers } from './workers';
import { CollectionRows } from './collection-rows';

/** Result of a restore: the number of keys with each outcome. */
export interface Restored {
  written: number;
  /** Number of keys that an earlier, interrupted run has already restored. Counts only the backup parts that the run completed. */
  earlier: number;
  /** Number of keys that were not restored because they had expired. */
  expired: number;
  /** Number of keys that another client wrote during the restore. The restore does not overwrite these keys. */
  conflicting: number;
}

/**
 * Reads and checks what a backup has besides the store, without writing. Returns the function that writes.
 * @param coordination reads the coordination service of the moment; gives undefined for a manifest without `cut`
 */
export type RestoreRest = (
  manifest: Manifest,
  folder: BackupFolder,
  coordination: () => Promise<CoordinationMoment | undefined>,
) => Promise<(() => Promise<void>) | undefined>;

interface RestoreOptions {
  readonly onProgress?: OnProgress | undefined;
  readonly rest?: RestoreRest | undefined;
  /** Place for copies of the checked parts. Without it, they are read twice. */
  readonly scratch?: Scratch | undefined;
}

/** Rows after which a restore records its progress. */
export interface SourcePart {
  readonly keyCount: number;
  /** Share of the work that lies before this part. */
  readonly fraction: number;
  readonly read: () => Promise<IterableIterator<SavedRow>>;
}

/** Checked contents that a restore writes. */
interface Source {
  readonly timestamp: Timestamp;
  readonly marker: RestoreMarker;
  /** Returns the same parts at each call. */
  readonly parts: () => Iterable<SourcePart> | AsyncIterable<SourcePart>;
  readonly restoreRest: (() => Promise<void>) | undefined;
}

/** Cluster into which a restore writes, and the timestamp of the backup. */
interface Target {
  readonly client: StoreClient;
  readonly collections: CollectionRows;
  readonly timestamp: Timestamp;
  readonly counts: Restored;
}

/** Number of inserts of hashed keys in flight. The client combines them into batches. */
const PARALLEL_INSERTS = 4_096;
/** Number of rows of collections whose times to live count from one reading of the time. They are in flight together. */
const DEFERRED_ROWS = 1_000;
/** Deadline for a record that has expired since the backup. No query shows such a record, whatever the clock of the new cluster. */
const LONG_AGO: Timestamp = 1n << LOGICAL_BITS;

/**
 * Writes a backup into an empty store of any size. The keys get new versions. After an interruption, a second call continues the work.
 * @throws {SynodError} `corrupt` if the backup is damaged; `failed-precondition` if the store is not empty. Both are checked before the
 * first write.
 */
export async function restoreBackup(
  client: StoreClient,
  folder: BackupFolder,
  { onProgress, rest, scratch }: RestoreOptions = {},
): Promise<Restored> {
  const manifest = await readManifest(folder);
  const restoreRest = await rest?.(manifest, folder, () => Promise.resolve(savedCoordination(manifest)));
  const checked = await fetchParts(folder, manifest, scratch, onProgress);
  const parts = manifest.parts.map((part, index) => ({
    keyCount: part.keyCount,
    fraction: index / manifest.parts.length,
    read: () => readPart(checked, part),
  }));
  const source = {
    timestamp: manifest.timestamp,
    marker: new RestoreMarker(client, manifest),
    parts: () => parts,
    restoreRest,
  };
  return writeParts(client, source, onProgress);
}

/** Writes parts into an empty store, or those that an interrupted restore has left. */
export async function writeParts(
  client: StoreClient,
  source: Source,
  onProgress: OnProgress | undefined,
): Promise<Restored> {
  const { timestamp, marker, parts, restoreRest } = source;
  const finishedParts = await marker.claim();
  const counts: Restored = { written: 0, earlier: 0, expired: 0, conflicting: 0 };
  const collections = new CollectionRows(client, ({ value, deadline }, found) => {
    if (found === undefined) counts[deadline === LONG_AGO ? 'expired' : 'written']++;
    else counts[value?.equals(found) === true ? 'written' : 'conflicting']++;
  });
  const target = { client, collections, timestamp, counts };
  let hasDeferred = false;
  let index = -1;
  for await (const { keyCount, fraction, read } of parts()) {
    if (++index < finishedParts) {
      counts.earlier += keyCount;
      continue;
    }
    onProgress?.({ phase: 'restoring', fraction });
    if (await writePart(target, await read())) hasDeferred = true;
    await marker.advance(index + 1);
  }
  if (hasDeferred || finishedParts > 0) await writeDeferred(target, source, finishedParts, onProgress);
  await addCursorSecrets(client);
  // The marker stays until the end, so that the same command also continues this step.
  await restoreRest?.();
  await marker.remove();
  return counts;
}

/** Reports whether a row must wait for all others. If it expired before its dependents were restored, they would stay for ever. */
function isDeferred({ key, deadline }: SavedRow): boolean {
  return deadline !== undefined && isOrderedKey(key);
}

/** Writes the rows of a part, and reports whether it has left out deferred ones. */
async function writePart(target: Target, rows: Iterable<SavedRow>): Promise<boolean> {
  const { collections, counts } = target;
  const ordered: Write[] = [];
  const hashed: SavedRow[] = [];
  let hasDeferred = false;
  for (const row of rows) {
    if (isDeferred(row)) hasDeferred = true;
    else if (isOrderedKey(row.key)) ordered.push({ key: row.key, value: row.value });
    else hashed.push(row);
  }
  await collections.insert(ordered);
  // A conditional write takes only keys with one hash tag.
  await inWorkers(hashed.values(), Math.min(PARALLEL_INSERTS, hashed.length), async (row) => {
    counts[await restoreKey(target, row)]++;
  });
  return hasDeferred;
}

/** Reads all parts again, and writes their deferred rows. An interrupted restore repeats this step as a whole. */
async function writeDeferred(
  target: Target,
  { parts }: Source,
  finishedParts: number,
  onProgress: OnProgress | undefined,
): Promise<void> {
  const { client, collections, timestamp, counts } = target;
  let index = 0;
  for await (const { fraction, read } of parts()) {
    onProgress?.({ phase: 'restoring records that expire', fraction });
    const rows = [...(await read())].filter(isDeferred);
    if (index++ < finishedParts) counts.earlier -= rows.length;
    for (let at = 0; at < rows.length; at += DEFERRED_ROWS) {
      const { presentTs } = await readRestoreTime(client.timestamps, timestamp);
      const writes = rows.slice(at, at + DEFERRED_ROWS).map(({ key, value, deadline }): Write => {
        const ttlMs = remainingMs(deadline as Timestamp, presentTs);
        // An expired row is written too, so that the shard deletes its dependents.
        return ttlMs > 0 ? { key, value, ttlMs } : { key, value, deadline: LONG_AGO };
      });
      await collections.insert(writes);
    }
  }
}

/** Returns the milliseconds left until a key expires, rounded up. */
function remainingMs(deadline: Timestamp, presentTs: Timestamp): number {
  return Math.min(Number((deadline - presentTs - 1n) >> LOGICAL_BITS) + 1, TTL_MS_MAX);
}

/**
 * Writes a hashed key only if it does not exist. With a plain put, a delayed request from an interrupted restore could overwrite a newer
 * value. Concurrent calls share one request to the timestamp oracle.
 */
async function restoreKey({ client, timestamp }: Target, { key, value, deadline }: SavedRow): Promise<keyof Restored> {
  const ttlMs =
    deadline === undefined
      ? undefined
      : remainingMs(deadline, (await readRestoreTime(client.timestamps, timestamp)).presentTs);
  if (ttlMs !== undefined && ttlMs <= 0) return 'expired';
  const { outcome } = await client.direct.mutate({ kind: 'compare-and-set', key, expected: undefined, value, ttlMs });
  if (outcome === 'written') return outcome;
  const { value: found } = await client.direct.get(key);
  if (found === undefined && deadline !== undefined) return 'expired';
  return found?.equals(value) === true ? 'written' : 'conflicting';
}
