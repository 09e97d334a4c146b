// Every user can read where shards begin, because clients route by that. Invariant `cuts-are-short`: a cut inside a collection is no
// whole key, but the shortest beginning of one that divides the shard well enough.
import { definitionKeyOf, ORDERED_SPAN } from '@synod/messages';
import type { CutRules } from '@synod/metadata';
import { ENTRIES, indexPlace, RECORDS } from '@synod/records';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { Extent } from '../../leader/shard-load';
import { keyBytes } from '../../state/rows/key-text';

/** Run of neighbouring keys in a shard. */
export interface Stretch {
  readonly start: Key;
  /** Size of the keys and their newest values. */
  readonly bytes: number;
  /** Time of the latest write of `start`. */
  readonly writtenTs: Timestamp;
}

export type CutSizes = Pick<CutRules, 'splitBytes' | 'wholeBytes'>;

/** Share of the split size that a shard keeps if its keys only grow. The rest is room for updates. */
const FULL_SHARE = 0.9;
/** Share of the split size below which whole collections are not worth a shard. Transactions with their neighbours would pay for nothing. */
const SHARD_SHARE_MIN = 1 / 16;
/** Number of parts whose latest writes tell whether keys were written in their order. Concurrent writers mix the order within a part. */
const AGE_PARTS = 16;
/** Share of the rows, or of the operations, by which a cut may miss its best place in order to be shorter. */
const LEEWAY = 0.05;
/** Share of the rows by which a cut may miss its best place if it then shows `HIDDEN_BYTES_MIN` bytes less, such as the end of a value. */
const WIDE_LEEWAY = 0.25;
const HIDDEN_BYTES_MIN = 3;
const SAMPLES_MIN = 64;
/** Share of the operations that each side of a cut must get. */
const SIDE_SHARE_MIN = 0.25;
/** Share of the operations that may have keys on both sides. Each of them then needs two-phase commit, which costs several times as much. */
const CROSSING_SHARE_MAX = 0.05;

/**
 * Returns the key at which to cut a shard for its size; undefined if no cut is due. A write within one collection then still needs only one
 * shard, unless that collection alone exceeds `wholeBytes`.
 */
export function cutBySize(stretches: readonly Stretch[], { splitBytes, wholeBytes }: CutSizes): Key | undefined {
  const total = bytesOf(stretches);
  if (total <= splitBytes) return undefined;
  const collections = new Map<Key, Stretch[]>();
  for (const stretch of stretches) {
    const prefix = prefixOf(stretch.start);
    if (!collections.has(prefix)) collections.set(prefix, []);
    collections.get(prefix)?.push(stretch);
  }
  let best: { cut: Key; bytes: number } | undefined;
  let below = 0;
  for (const [prefix, own] of collections) {
    const inside = bytesOf(own) > wholeBytes ? cutInside(prefix, own, wholeBytes) : undefined;
    if (inside !== undefined) return inside;
    const bytes = Math.min(below, total - below);
    if (bytes >= (best?.bytes ?? SHARD_SHARE_MIN * splitBytes)) best = { cut: prefix, bytes };
    below += bytesOf(own);
  }
  return best?.cut;
}

/**
 * Returns the cut inside a collection, which is its middle with two exceptions.
 * - Indexes precede the records, and stay together while they fit a shard. A write then needs at most two shards.
 * - If keys were written in their order, the lower part will not grow any more, and stays nearly full.
 */
function cutInside(prefix: Key, stretches: readonly Stretch[], wholeBytes: number): Key | undefined {
  const rows = stretches.filter(({ start }) => start > prefix);
  const [half, full] = [bytesOf(rows) / 2, FULL_SHARE * wholeBytes];
  const indexBytes = bytesOf(rows.filter(({ start }) => start < prefix + RECORDS));
  if (indexBytes > half && indexBytes <= full && indexBytes < 2 * half) return prefix + RECORDS;
  let room = Math.max(half, growsAtEnd(prefix, rows) ? full : 0);
  const at = rows.findIndex(({ bytes }) => (room -= bytes) < 0);
  return discreet(cutsNear(rows, Math.max(1, at), LEEWAY), cutsNear(rows, Math.max(1, at), WIDE_LEEWAY));
}

/** Returns the cuts before the rows around `best`, the nearest first. @param share share of the rows on each side */
function cutsNear(rows: readonly Stretch[], best: number, share: number): Key[] {
  const count = Math.floor(share * rows.length);
  return Array.from({ length: 2 * count + 1 }, (_, index) => best - count + index)
    .filter((index) => index >= 1 && index < rows.length)
    .sort((a, b) => Math.abs(a - best) - Math.abs(b - best))
    .map((index) => separator(rows[index - 1]!.start, rows[index]!.start));
}

/** Returns the shortest good cut, unless a tolerable one is much shorter. An index with few values is so cut between two of them. */
function discreet(good: readonly Key[], tolerable: readonly Key[]): Key | undefined {
  const [near, far] = [shortest(good), shortest(tolerable)];
  return near !== undefined && far !== undefined && near.length - far.length >= HIDDEN_BYTES_MIN ? far : near;
}

/** Returns the shortest beginning of `upper` that lies above `lower`. Source: `FindShortestSeparator` of LevelDB. */
function separator(lower: Key, upper: Key): Key {
  let shared = 0;
  while (shared < lower.length && lower[shared] === upper[shared]) shared++;
  return upper.slice(0, shared + 1);
}

/** Returns the first of the shortest cuts. */
function shortest(cuts: readonly Key[]): Key | undefined {
  return cuts.toSorted((a, b) => a.length - b.length)[0];
}

/** Reports whether the upper half was written in the order of its keys, and no index grows below it. */
function growsAtEnd(prefix: Key, rows: readonly Stretch[]): boolean {
  const entry = rows.find(({ start }) => start.startsWith(prefix + ENTRIES));
  const index = entry?.start.slice(0, prefix.length + indexPlace(0).length);
  if (index !== undefined && rows.at(-1)?.start.startsWith(index) !== true) return false;
  const upper = rows.slice(rows.length >> 1);
  const latest = new Array<Timestamp>(Math.min(AGE_PARTS, upper.length)).fill(0n);
  for (const [at, { writtenTs }] of upper.entries()) {
    const part = Math.floor((at * latest.length) / upper.length);
    if (writtenTs > (latest[part] as Timestamp)) latest[part] = writtenTs;
  }
  return latest.every((writtenTs, part) => writtenTs >= (latest[part - 1] ?? 0n));
}

/**
 * Returns the key that divides sampled operations most evenly, between two collections if possible; undefined if no cut would divide them,
 * as with one hot key.
 * Source: the load-based splitter of CockroachDB.
 * @param sampled oldest first
 * @param end end of the shard's span
 */
export function cutByLoad(sampled: readonly Extent[], end: Key): Key | undefined {
  if (sampled.length < SAMPLES_MIN) return undefined;
  const samples = sampled.map((sample) => withRecords(sample, end));
  const keys = samples.map(({ first }) => first);
  const [between] = evenCuts(samples, new Set(keys.map(prefixOf)));
  // The places in a hashed shard are slots, which show nothing.
  if (between !== undefined || end > ORDERED_SPAN.end) return between ?? evenCuts(samples, keys)[0];
  const places = [...new Set([...keys, ...samples.map(({ last }) => last)])].sort();
  // A bound of a query may be the beginning of the next place, and a cut between them would show all of it.
  const cuts = places
    .slice(1)
    .flatMap((upper, at) => (upper.startsWith(places[at]!) ? [] : separator(places[at]!, upper)));
  return discreet(evenCuts(samples, cuts), evenCuts(samples, cuts, 1));
}

/** Reports whether a cut leaves every collection whole. */
export function liesBetweenCollections(cut: Key): boolean {
  return cut === prefixOf(cut);
}

/** Extends an operation on an index to the records in the same shard. A query reads those next, with requests that are sampled apart. */
function withRecords({ first, last }: Extent, end: Key): Extent {
  const prefix = prefixOf(last);
  const leadsToRecords = last.startsWith(prefix + ENTRIES) && prefix + RECORDS < end;
  return { first, last: leadsToRecords ? `${prefix}\xff` : last };
}

/** Returns the cuts that divide the operations as evenly as the best one, which comes first, or by `leeway` less. */
function evenCuts(samples: readonly Extent[], cuts: Iterable<Key>, leeway = LEEWAY): Key[] {
  // A load that wanders through the keys, such as that of growing keys, is divided in hindsight only. So the newest samples must agree.
  const newest = samples.slice(-samples.length / 4);
  const rated = [...cuts]
    .map((cut) => ({ cut, share: Math.min(smallerSide(samples, cut), smallerSide(newest, cut)) }))
    .reverse()
    .sort((a, b) => b.share - a.share);
  const shareMin = Math.max(SIDE_SHARE_MIN, (rated[0]?.share ?? 0) - leeway);
  return rated.filter(({ share }) => share >= shareMin).map(({ cut }) => cut);
}

/** Returns the share of the operations on the quieter side of a cut; 0 if too many cross it. */
function smallerSide(samples: readonly Extent[], cut: Key): number {
  const below = samples.filter(({ last }) => last < cut).length / samples.length;
  const above = samples.filter(({ first }) => first >= cut).length / samples.length;
  return 1 - below - above > CROSSING_SHARE_MAX ? 0 : Math.min(below, above);
}

/** Returns the prefix of a key's collection, which is the key of its definition; empty for a key outside all collections. */
function prefixOf(key: Key): Key {
  return key.slice(0, definitionKeyOf(keyBytes(key))?.length ?? 0);
}

function bytesOf(stretches: readonly Stretch[]): number {
  return stretches.reduce((sum, { bytes }) => sum + bytes, 0);
}
