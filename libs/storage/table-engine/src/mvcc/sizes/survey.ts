import { type PointSnapshot, type PointStore, successor, withSnapshot } from '@synod/runtime';
import { HEADER_BYTES as RECORD_HEADER_BYTES } from '../../tables/record';
import { TAG, tagOf, tombstoneRow } from '../version-row';
import type { Versions } from '../versions';
import { bisect, joinPieces, type Piece, totalBytes } from './pieces';

/** Key range and limits of a survey, which divides the range into pieces and estimates their sizes. */
export interface SurveyOptions {
  readonly start: Buffer;
  /** Exclusive end of the range. Undefined to include all keys from `start` on. */
  readonly end: Buffer | undefined;
  /** Maximum number of rows to read. */
  readonly limit: number;
  readonly pieceBytes: number;
}

/** Maximum bytes of large values to read for a size estimate. The remaining large values are assumed to have the mean size. */
const SAMPLED_BYTES_MAX = 256 << 10;
/**
 * Ratio of the requested piece size to the size of the subranges that `surveyRange` measures. Subranges are joined into pieces, so a higher
 * ratio gives pieces of more even size.
 */
const SURVEY_FINENESS = 4;
/** Lowest ratio of the size of keys and values to the size of their rows that a survey assumes. */
const SURVEY_SCALE_MIN = 1 / 2;

/**
 * Divides a key range into pieces of similar size, counting keys and their newest values. Reads only the first rows of the range, and
 * uses the store's size estimates for the rest.
 */
export async function surveyRange(versions: Versions, store: PointStore, options: SurveyOptions): Promise<Piece[]> {
  const { start, end, limit, pieceBytes } = options;
  const { head, storedBytes } = await withSnapshot(store, (snapshot) => measureHead(versions, snapshot, options));
  const last = head[limit - 1];
  if (last === undefined) return joinPieces(start, head, pieceBytes);
  // The store's estimate includes headers and prefixes, and omits the separate values. The first rows may all be deletions.
  const scale = Math.max(SURVEY_SCALE_MIN, totalBytes(head) / storedBytes);
  const measure = async (from: Buffer, to: Buffer | undefined): Promise<number> =>
    (await store.approximateBytes?.(versions.shownRange(from, to))) ?? 0;
  const tail = await bisect(successor(last.start), end, pieceBytes / scale / SURVEY_FINENESS, measure);
  return joinPieces(start, [...head, ...tail.map((piece) => ({ ...piece, bytes: piece.bytes * scale }))], pieceBytes);
}

/**
 * Measures the first `limit` rows of a key range. Returns each row's start key and size, and the total space that these rows take in
 * table files.
 */
async function measureHead(versions: Versions, snapshot: PointSnapshot, { start, end, limit }: SurveyOptions) {
  const head: Piece[] = [];
  const sampled = { count: 0, bytes: 0 };
  let storedBytes = 0;
  for await (const { key: stored, value: row } of snapshot.range({ ...versions.shownRange(start, end), limit })) {
    const key = versions.keys.keyOfNewest(stored);
    const drop = versions.dropOf(key, row);
    const shown = drop === undefined ? row : tombstoneRow(drop.ts);
    const isSeparate = tagOf(shown) === TAG.separate;
    const isGuessed = isSeparate && sampled.bytes >= SAMPLED_BYTES_MAX;
    const size = isGuessed ? sampled.bytes / sampled.count : versions.decode(snapshot, key, shown).value?.length;
    if (isSeparate) {
      sampled.count++;
      sampled.bytes += size ?? 0;
    }
    head.push({ start: key, bytes: size === undefined ? 0 : key.length + size });
    storedBytes += RECORD_HEADER_BYTES + stored.length + row.length;
  }
  return { head, storedBytes };
}
