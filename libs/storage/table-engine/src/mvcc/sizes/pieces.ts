import type { ForwardRange, PointSnapshot, SampledEntry } from '@synod/runtime';

/** Part of a key range. A piece ends at the start of the next piece. */
export interface Piece {
  readonly start: Buffer;
  /** Estimated size of the data in this part of the key range, in bytes. */
  readonly bytes: number;
}

/** Estimates the size of the keys in `[start, end)`. An undefined `end` sets no upper limit. */
type Measure = (start: Buffer, end: Buffer | undefined) => Promise<number>;

/** Limits on dividing one key range into pieces. They bound the work and the size of the result. */
const HALVINGS_MAX = 1_000;
const PIECES_MAX = 1_000;
const BOUND_BYTES_MAX = 1_024;
/**
 * Size below which a key range is not split further. Smaller sizes cannot be estimated, because a table file's index records only the
 * positions of whole blocks.
 */
const RESOLUTION_BYTES = 32 << 10;

/**
 * Divides a key range into pieces of roughly `pieceBytes` or less. Repeatedly halves the largest piece, using size estimates only and
 * reading no keys.
 */
export async function bisect(
  start: Buffer,
  end: Buffer | undefined,
  pieceBytes: number,
  measure: Measure,
): Promise<Piece[]> {
  const pieces: Piece[] = [{ start, bytes: await measure(start, end) }];
  const indivisible = new Set<Piece>();
  const wanted = Math.max(pieceBytes, RESOLUTION_BYTES);
  for (let halvings = 0; halvings < HALVINGS_MAX; halvings++) {
    const candidates = pieces.filter((piece) => piece.bytes > wanted && !indivisible.has(piece));
    if (candidates.length === 0) break;
    const largest = candidates.reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const at = pieces.indexOf(largest);
    const middle = keyBetween(largest.start, pieces[at + 1]?.start ?? end);
    if (middle === undefined) {
      indivisible.add(largest);
      continue;
    }
    // A compaction may change the sizes between two measurements.
    const bytes = Math.min(largest.bytes, await measure(largest.start, middle));
    pieces.splice(at, 1, { start: largest.start, bytes }, { start: middle, bytes: largest.bytes - bytes });
  }
  return pieces;
}

/** Joins neighbouring pieces into pieces of about `pieceBytes`. The first piece of the result begins at `start`. */
export function joinPieces(start: Buffer, pieces: readonly Piece[], pieceBytes: number): Piece[] {
  const wanted = Math.max(pieceBytes, totalBytes(pieces) / PIECES_MAX);
  let last = { start, bytes: 0 };
  const joined = [last];
  for (const piece of pieces) {
    if (piece.bytes > 0 && last.bytes > 0 && last.bytes + piece.bytes / 2 > wanted)
      joined.push((last = { start: piece.start, bytes: 0 }));
    last.bytes += Math.ceil(piece.bytes);
  }
  return joined;
}

/** Returns the sample of a range. A store without tables picks every entry. */
export function picksOf(
  snapshot: PointSnapshot,
  range: ForwardRange,
  strideBytes: number,
): Iterable<SampledEntry | undefined> | AsyncIterable<SampledEntry | undefined> {
  return snapshot.sample?.(range, strideBytes) ?? everyEntry(snapshot, range);
}

async function* everyEntry(snapshot: PointSnapshot, range: ForwardRange): AsyncGenerator<SampledEntry> {
  for await (const { key, value } of snapshot.range(range)) yield { key, valueBytes: value.length, weight: 1 };
}

export function totalBytes(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Returns the key halfway between two keys, treating keys as fractions in base 256. Returns undefined if that midpoint does not lie
 * strictly between them.
 * @param high undefined for the fraction 1, which is above all keys
 */
function keyBetween(low: Buffer, high: Buffer | undefined): Buffer | undefined {
  const digits = 2 * (Math.max(low.length, high?.length ?? 0) + 1);
  const numberOf = (key: Buffer): bigint => BigInt(`0x${key.toString('hex').padEnd(digits, '0')}`);
  const top = high === undefined ? 16n ** BigInt(digits) : numberOf(high);
  const padded = Buffer.from(((numberOf(low) + top) / 2n).toString(16).padStart(digits, '0'), 'hex');
  const middle = (padded.at(-1) === 0 ? padded.subarray(0, -1) : padded).subarray(0, BOUND_BYTES_MAX);
  return low.compare(middle) < 0 && (high === undefined || middle.compare(high) < 0) ? middle : undefined;
}
