import type { StoreReader } from '@synod/runtime';
import type { EtcdErrorName } from './errors';
import { scanKeys } from './key-scan';
import { entryWith, type KeySpace, type Latest } from './key-space';
import type { KeyValue, RangeRequest, Revision, SortTarget } from './requests';
import type { RangeResult } from './results';
import { spanOf, type Span } from './span';
import { allSteps, type Steps } from './steps';

/** Number of keys, and size of the values, that one step reads. */
const STEP_KEYS = 512;
const STEP_BYTES = 1 << 20;
/** Memory for an entry of a result, without its key and its value. */
const ENTRY_BYTES = 256;

/** Key that currently exists, with its metadata but without its value. */
interface Alive {
  readonly key: Buffer;
  readonly latest: Latest;
}

/**
 * Reads a range of keys.
 * @param revisionNow newest revision that the read can see
 */
export function range(
  keySpace: KeySpace,
  reader: StoreReader,
  request: RangeRequest,
  revisionNow: Revision,
): RangeResult {
  return allSteps(rangeInSteps(keySpace, reader, request, revisionNow));
}

/** Reads one key at the present revision like `range`. Most reads are of this kind, and steps would cost them more than their rows. */
export function presentKey(keySpace: KeySpace, reader: StoreReader, request: RangeRequest): RangeResult {
  const { key, countOnly, keysOnly } = request;
  const latest = keySpace.latest(reader, key);
  const exists = latest !== undefined && latest.version > 0n;
  const entries =
    exists && !countOnly && passes(latest, request) ? [fetched(keySpace, reader, { key, latest }, keysOnly)] : [];
  return { kind: 'range', revision: keySpace.meta(reader).revision, entries, more: false, count: exists ? 1n : 0n };
}

/** Reads a range of keys like `range`. The rows of `reader` must not change between the steps. */
export function* rangeInSteps(
  keySpace: KeySpace,
  reader: StoreReader,
  request: RangeRequest,
  revisionNow: Revision,
): Steps<RangeResult> {
  const span = spanOf(request.key, request.rangeEnd);
  const revision = request.revision > 0n ? request.revision : revisionNow;
  const passing = yield* collect(candidates(keySpace, reader, span, revision, revisionNow), request, (latest) =>
    revision >= revisionNow ? latest : latestAt(keySpace, reader, latest, revision),
  );
  const count = BigInt(passing.count);
  if (request.countOnly) return { kind: 'range', revision: revisionNow, entries: [], more: false, count };
  const limit = limitOf(request);
  // To sort by value, load the values even if the client asked only for keys.
  const ordered = yield* sorted(passing.keys, request, (key) => fetched(keySpace, reader, key, false).value);
  const entries: KeyValue[] = [];
  let [bytes, addedBytes] = [0, 0];
  for (const key of ordered.length > limit ? ordered.slice(0, limit) : ordered) {
    if (bytes >= STEP_BYTES) {
      yield addedBytes;
      [bytes, addedBytes] = [0, 0];
    }
    const entry = fetched(keySpace, reader, key, request.keysOnly);
    entries.push(entry);
    bytes += STEP_BYTES / STEP_KEYS + entry.value.length;
    addedBytes += ENTRY_BYTES + entry.key.length + entry.value.length;
  }
  return { kind: 'range', revision: revisionNow, entries, more: ordered.length > limit, count };
}

/** Returns an error if the revision of a read is compacted or in the future. */
export function refuseRevision(request: RangeRequest, now: Revision, compacted: Revision): EtcdErrorName | undefined {
  if (request.revision > now) return 'future-revision';
  // The state at the compacted revision itself is still readable.
  return request.revision > 0n && request.revision < compacted ? 'compacted' : undefined;
}

/** Yields the keys in a range, in key order. Skips keys that did not exist at `revision`. */
export function* aliveIn(
  keySpace: KeySpace,
  reader: StoreReader,
  span: Span,
  revision: Revision,
  revisionNow: Revision,
): Generator<Alive> {
  for (const { key, latest } of candidates(keySpace, reader, span, revision, revisionNow)) {
    const then = revision >= revisionNow ? latest : latestAt(keySpace, reader, latest, revision);
    if (then !== undefined && then.version > 0n) yield { key, latest: then };
  }
}

function candidates(
  keySpace: KeySpace,
  reader: StoreReader,
  span: Span,
  revision: Revision,
  revisionNow: Revision,
): Iterable<Alive> {
  const single = span.end?.length === span.start.length + 1 && span.end.subarray(0, -1).equals(span.start);
  if (!single || span.end?.at(-1) !== 0) return scanKeys(keySpace, reader, span, revision, revisionNow);
  const latest = keySpace.latest(reader, span.start);
  return latest === undefined ? [] : [{ key: span.start, latest }];
}

/** Returns a key's version as of `revision`, by walking back from the newest version. */
function latestAt(keySpace: KeySpace, reader: StoreReader, newest: Latest, revision: Revision): Latest | undefined {
  let candidate: Latest = newest;
  while (candidate.place.revision > revision) {
    const previous = keySpace.version(reader, candidate.place)?.previous;
    // If compaction has removed the previous version, the key did not exist at `revision`. Compaction keeps every version that a readable
    // state needs.
    const version = previous && keySpace.version(reader, previous);
    if (version === undefined) return undefined;
    candidate = version;
  }
  return candidate;
}

/** @param asRead returns the version of a key that the read sees */
function* collect(
  stored: Iterable<Alive>,
  request: RangeRequest,
  asRead: (newest: Latest) => Latest | undefined,
): Steps<{ keys: Alive[]; count: number }> {
  const keys: Alive[] = [];
  // Without sorting, load only the first keys up to the limit. Count the others.
  const keep = isSorted(request) ? Infinity : limitOf(request) + 1;
  let count = 0;
  let visits = 0;
  for (const { key, latest: newest } of stored) {
    if (++visits % STEP_KEYS === 0) yield;
    const latest = asRead(newest);
    if (latest === undefined || latest.version === 0n) continue;
    count++;
    if (!request.countOnly && keys.length < keep && passes(latest, request)) keys.push({ key, latest });
  }
  return { keys, count };
}

function passes({ place, createRevision }: Latest, request: RangeRequest): boolean {
  return (
    within(place.revision, request.minModRevision, request.maxModRevision) &&
    within(createRevision, request.minCreateRevision, request.maxCreateRevision)
  );
}

function within(revision: Revision, min: Revision, max: Revision): boolean {
  return (min === 0n || revision >= min) && (max === 0n || revision <= max);
}

function isSorted(request: RangeRequest): boolean {
  return request.sortOrder === 'descend' || request.sortTarget !== 'key';
}

function limitOf(request: RangeRequest): number {
  return request.limit > 0n && request.limit < 0x7fff_ffffn ? Number(request.limit) : Infinity;
}

function* sorted(keys: Alive[], request: RangeRequest, valueOf: (key: Alive) => Buffer): Steps<Alive[]> {
  if (!isSorted(request)) return keys;
  const sign = request.sortOrder === 'descend' ? -1 : 1;
  const decorated: { readonly alive: Alive; readonly by: Buffer | bigint }[] = [];
  for (const alive of keys) {
    decorated.push({ alive, by: sortKey(alive, request.sortTarget, valueOf) });
    if (decorated.length % STEP_KEYS === 0) yield;
  }
  decorated.sort((a, b) => sign * compare(a.by, b.by));
  return decorated.map(({ alive }) => alive);
}

function sortKey({ key, latest }: Alive, target: SortTarget, valueOf: (key: Alive) => Buffer): Buffer | bigint {
  switch (target) {
    case 'key':
      return key;
    case 'version':
      return latest.version;
    case 'create':
      return latest.createRevision;
    case 'mod':
      return latest.place.revision;
    case 'value':
      return valueOf({ key, latest });
  }
}

function compare(a: Buffer | bigint, b: Buffer | bigint): number {
  if (typeof a === 'bigint' || typeof b === 'bigint') return a < b ? -1 : a > b ? 1 : 0;
  return Buffer.compare(a, b);
}

const NO_VALUE = Buffer.alloc(0);

function fetched(keySpace: KeySpace, reader: StoreReader, alive: Alive, keysOnly: boolean): KeyValue {
  const { key, latest } = alive;
  const value = keysOnly ? NO_VALUE : (keySpace.version(reader, latest.place)?.value ?? NO_VALUE);
  return entryWith(key, value, latest);
}
