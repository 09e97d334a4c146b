import { type Entry, prefixEnd, type StoreReader, successor, SynodError } from '@synod/runtime';
import { valueOf } from './mvcc';
import { decodeKey, startOf, timestampOf, versionKey, versionsEnd, versionsStart } from './mvcc-key';

/** Key that a scan has found, with the value of the key at the timestamp of the scan. */
export interface ScanEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  /** Timestamp at which the value was written. */
  readonly version: bigint;
}

/** Key range, timestamp and limits of one page of a scan. */
export interface PageOptions {
  readonly prefix: Uint8Array;
  /** First key of the range. An empty `start` sets no lower limit. */
  readonly start: Uint8Array;
  /** Exclusive end of the range. Undefined to include all keys from `start` on. */
  readonly end: Uint8Array | undefined;
  readonly timestamp: bigint;
  /** Maximum number of entries to return. */
  readonly limit: number;
  /** Target size of a page's keys and values, in bytes. The first entry that reaches this limit ends the page. */
  readonly bytesMax?: number;
  /** Maximum number of stored versions to read for the page. Without this limit, a scan over many deleted keys could block the event loop. */
  readonly visitsMax?: number;
}

export interface ScanPage {
  readonly entries: readonly ScanEntry[];
  /** First key of the next page. Undefined if this is the last page. Even an empty page can have a next page. */
  readonly resume: Buffer | undefined;
}

const BYTES_MAX = 1 << 20;
/** Default number of stored versions to read for one page. Reading them takes about 50 ms. */
const VISITS_MAX = 20_000;
/** Minimum value of `visitsMax`. A smaller value could prevent a scan from making progress. */
const VISITS_MIN = 16;

/** Returns one page of a scan: the keys in `[start, end)` that had a value at `timestamp`, in order. */
export function scanPage(reader: StoreReader, options: PageOptions): ScanPage {
  const { prefix, start, end, timestamp, limit, bytesMax = BYTES_MAX } = options;
  const visitsMax = Math.max(options.visitsMax ?? VISITS_MAX, VISITS_MIN);
  const entries: ScanEntry[] = [];
  let bytes = 0;
  let visited = 0;
  let last: Visit | undefined;
  for (const visit of visits(reader, prefix, start, end, timestamp)) {
    const isNewKey = last === undefined || !visit.start.equals(last.start);
    const isFull = entries.length >= limit || bytes >= bytesMax;
    if ((isFull && isNewKey) || visited >= visitsMax) {
      const key = decodeKey(visit.start, prefix.length);
      return { entries, resume: !isNewKey && last?.isSettled === true ? successor(key) : key };
    }
    if (visit.found !== undefined) {
      entries.push(visit.found);
      bytes += visit.found.key.length + visit.found.value.length;
    }
    visited += 1;
    last = visit;
  }
  return { entries, resume: undefined };
}

/** Result of reading one stored version during a scan. */
interface Visit {
  /** Stored key without the timestamp: `prefix | enc(key)`. This value is the same for all versions of a key. */
  readonly start: Buffer;
  /** Entry to return to the caller of the scan, if any. */
  readonly found: ScanEntry | undefined;
  /** True if the scan can skip all further versions of this key. */
  readonly isSettled: boolean;
}

/**
 * Maximum number of versions of one key that a scan steps through before it skips ahead with a seek. One seek costs about as much as three
 * steps.
 */
const STEPS_BEFORE_SEEK = 4;

function* visits(
  reader: StoreReader,
  prefix: Uint8Array,
  start: Uint8Array,
  end: Uint8Array | undefined,
  timestamp: bigint,
): Generator<Visit> {
  const last = end === undefined ? prefixEnd(prefix) : versionsStart(prefix, end);
  if (last === undefined) throw new SynodError('invalid-argument', 'the prefix of a scan has no end');
  let seek: Buffer | undefined = versionsStart(prefix, start);
  let visit: Visit | undefined;
  while (seek !== undefined) {
    const range = { start: seek, end: last };
    seek = undefined;
    let steps = 0;
    for (const entry of reader.range(range)) {
      const before: Visit | undefined = visit;
      visit = visitOf(entry, before, prefix.length, timestamp);
      yield visit;
      steps = before !== undefined && visit.start.equals(before.start) ? steps + 1 : 0;
      if (steps < STEPS_BEFORE_SEEK) continue;
      seek = visit.isSettled ? versionsEnd(visit.start) : versionKey(visit.start, timestamp);
      break;
    }
  }
}

function visitOf(
  { key: stored, value }: Entry,
  before: Visit | undefined,
  prefixBytes: number,
  timestamp: bigint,
): Visit {
  const start = startOf(stored);
  if (before?.isSettled === true && before.start.equals(start)) return { start, found: undefined, isSettled: true };
  const version = timestampOf(stored);
  if (version > timestamp) return { start, found: undefined, isSettled: false };
  const present = valueOf(value);
  const found = present === undefined ? undefined : { key: decodeKey(start, prefixBytes), value: present, version };
  return { start, found, isSettled: true };
}
