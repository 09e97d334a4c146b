import { ALL_KEYS, isJobRowKey, type Row, type ScanRange } from '@synod/messages';
import type { CoordinationSource } from '@synod/metadata';
import { MergedScan, type SizedRange, surveyRoot } from '@synod/routing';
import { compareBytes, FORMATS, SynodError } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, isEmpty } from './files';
import { type Manifest, writeManifest } from './manifest';
import { PartWriter, type SavedRow } from './part';
import type { OnProgress } from './progress';
import { MARKER_KEY } from './restore-marker';
import { writeSnapshot } from './snapshot-file';
import { inWorkers } from './workers';

interface SaveOptions {
  readonly onProgress?: OnProgress;
  /** Size in bytes at which the backup finishes one data file and starts the next. */
  readonly partBytes?: number;
  /** Coordination service. Without it, the backup has the store alone. */
  readonly coordination?: Pick<CoordinationSource, 'withCut'> | undefined;
}

/** Range of one root, which one worker copies. */
interface Piece {
  readonly id: ShardId;
  readonly range: ScanRange;
  /** Estimated size of the keys and values that are not copied yet. */
  leftBytes: number;
}

const PART_BYTES = 8 << 20;
/** Number of shards, or pieces of a shard, that are read concurrently. It is low, so that the nodes can still serve other clients. */
const PARALLEL_SHARDS = 4;
const PAGE_ROWS = 1_000;
/** Number of sections of a piece whose sizes are estimated for the progress, and the size of a piece that needs none. */
const [SECTIONS, SMALL_PIECE_BYTES] = [16, 256 << 10];
/** Time limit for reading one page. Long enough for an election and a node restart. */
const PAGE_TIMEOUT_US = 60_000_000;

/**
 * Saves a cluster into an empty folder, while other clients continue. Invariant `backup-shows-one-moment`: all shards are read at one
 * timestamp, which is that of the coordination service's snapshot.
 * @throws {SynodError} `already-exists` if the folder is not empty; `failed-precondition` if the store is only partly restored
 */
export async function saveBackup(
  client: StoreClient,
  folder: BackupFolder,
  options: SaveOptions = {},
): Promise<Manifest> {
  await checkEmpty(folder);
  const { clusterId } = await client.routing.ready();
  const writer = new PartWriter(folder, options.partBytes ?? PART_BYTES);
  // The client holds the snapshot, and so all later timestamps. The backup may therefore take longer than the retention time.
  const { value: moment } = await client.transactions.read(async (snapshot) => {
    // This is a scan, because a node of 0.5.0 refuses a get of the marker if the cluster has collections.
    if ((await snapshot.scan({ start: MARKER_KEY, end: `${MARKER_KEY}\0` })).rows.length > 0)
      throw new SynodError(
        'failed-precondition',
        'the store is only partly restored; finish "synod backup restore" first',
      );
    const saved = options.coordination ? await saveCut(options.coordination, folder) : { timestamp: snapshot.readTs };
    await copyShards(client, saved.timestamp, writer, options);
    return saved;
  });
  await writer.flush();
  const manifest = { clusterId, ...moment, parts: writer.parts };
  await writeManifest(folder, manifest);
  return manifest;
}

/**
 * Saves rows that were read without a cluster into an empty folder. After a failure, tries to leave the folder empty.
 * @param pages rows in any order, each key once
 * @throws {SynodError} `already-exists` if the folder is not empty; `failed-precondition` if the rows are those of a partly restored store
 */
export async function saveRows(
  folder: BackupFolder,
  origin: Omit<Manifest, 'parts'>,
  pages: AsyncIterable<readonly SavedRow[]>,
): Promise<Manifest> {
  await checkEmpty(folder);
  const writer = new PartWriter(folder, PART_BYTES);
  const marker = Buffer.from(MARKER_KEY);
  try {
    for await (const rows of pages) {
      if (rows.some(({ key }) => marker.equals(key)))
        throw new SynodError(
          'failed-precondition',
          'the store was only partly restored; restore its backup again instead',
        );
      await writer.add(rows);
    }
    await writer.flush();
  } catch (error) {
    await Promise.allSettled(writer.parts.map(({ file }) => folder.remove(file)));
    throw error;
  }
  const manifest = { ...origin, parts: writer.parts };
  await writeManifest(folder, manifest);
  return manifest;
}

/** @throws {SynodError} `already-exists` if the folder has any files besides those of its volume */
export async function checkEmpty(folder: BackupFolder): Promise<void> {
  if (!(await isEmpty(folder)))
    throw new SynodError('already-exists', 'the folder is not empty; name a new folder for each backup');
}

function saveCut(
  source: Pick<CoordinationSource, 'withCut'>,
  folder: BackupFolder,
): Promise<Pick<Manifest, 'timestamp' | 'coordination' | 'cut'>> {
  return source.withCut(async ({ ts, position, limits, pieces }) => ({
    timestamp: ts,
    coordination: await writeSnapshot(folder, pieces),
    cut: { format: FORMATS.backupCoordination, position, limits },
  }));
}

async function copyShards(
  client: StoreClient,
  readTs: Timestamp,
  writer: PartWriter,
  { onProgress, partBytes = PART_BYTES }: SaveOptions,
): Promise<void> {
  // A root that is founded after this read has no rows at `readTs`.
  const map = await client.router.readMap({ timeoutUs: PAGE_TIMEOUT_US });
  const pieces: Piece[] = [];
  await inWorkers(map.roots.values(), PARALLEL_SHARDS, async (id) => {
    // One hashed root would be read by one worker.
    const pieceBytes = id === 0 && map.hashedCount === 1 ? partBytes : Number.MAX_SAFE_INTEGER;
    for (const { bytes, ...range } of await survey(client, id, ALL_KEYS, pieceBytes))
      pieces.push({ id, range, leftBytes: bytes });
  });
  pieces.sort((a, b) => a.id - b.id);
  let copiedBytes = 0;
  let fraction = 0;
  const report = (): void => {
    const totalBytes = pieces.reduce((sum, { leftBytes }) => sum + leftBytes, copiedBytes);
    fraction = Math.max(fraction, copiedBytes / Math.max(1, totalBytes));
    onProgress?.({ phase: 'saving', fraction });
  };
  await inWorkers(pieces.values(), PARALLEL_SHARDS, async (piece, hasFailed) => {
    const { id, range, leftBytes } = piece;
    const isDivided = onProgress !== undefined && leftBytes > SMALL_PIECE_BYTES;
    const sections = isDivided ? await survey(client, id, range, leftBytes / SECTIONS) : [];
    for await (const rows of pagesOf(client, id, range, readTs)) {
      if (hasFailed()) return;
      await writer.add(rows);
      const bytes = rows.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      copiedBytes += bytes;
      // An estimate counts dropped and overwritten rows, so the sections that the scan has passed leave it.
      const aheadBytes = Math.min(piece.leftBytes - bytes, bytesFrom(sections, rows.at(-1)?.key));
      // It leaves out recent writes. A piece that has outgrown it probably has another page.
      piece.leftBytes = Math.max(bytes, aheadBytes);
      report();
    }
    piece.leftBytes = 0;
    report();
  });
}

/** Returns the size of the section with a key, and of the later ones. Returns infinity if that section is unknown. */
function bytesFrom(sections: readonly SizedRange[], key: Buffer | undefined): number {
  const at = key === undefined ? -1 : sections.findLastIndex(({ start }) => compareBytes(start, key) <= 0);
  return at < 0 ? Infinity : sections.slice(at).reduce((sum, { bytes }) => sum + bytes, 0);
}

function survey({ router }: StoreClient, shard: ShardId, range: ScanRange, pieceBytes: number): Promise<SizedRange[]> {
  const request = { shard, ...range, limit: PAGE_ROWS, pieceBytes };
  return surveyRoot(router, router.routing.map, request, { timeoutUs: PAGE_TIMEOUT_US });
}

async function* pagesOf(
  { router }: StoreClient,
  root: ShardId,
  range: ScanRange,
  readTs: Timestamp,
): AsyncGenerator<readonly Row[]> {
  const scan = new MergedScan(router, range, { roots: [root], limit: PAGE_ROWS, readTs, timeoutUs: PAGE_TIMEOUT_US });
  for (;;) {
    const { rows, more } = await scan.nextPage();
    // A piece may start among the rows of jobs, and such a scan returns them.
    yield rows.filter(({ key }) => !isJobRowKey(key));
    if (!more) return;
  }
}
