// Invariant `kv-holds-only-own-keys`: a call on the keys of an application neither shows nor changes a row that Synod keeps among them.
// A single key there is refused, and a range steps over them. Every door converts its keys with a `KeyPrefix`.
import { prefixEnd, successor, SynodError } from '@synod/runtime';
import { checkKey } from '../limits';
import { contains, type ScanRange } from '../ranges/scan-range';

/** Keys that Synod uses for itself, as an application would name them. */
export interface Reservation extends ScanRange {
  /** End of the error for such a key: its owner, and what to do instead. */
  readonly explanation: string;
}

export function reservedPrefix(prefix: string, owner: string, advice: string): Reservation {
  const start = Buffer.from(prefix);
  const explanation = `${owner}, as are all keys that begin with "${prefix.replace('\0', '\\0')}"; ${advice}`;
  return { start, end: prefixEnd(start) as Buffer, explanation };
}

export function reservedKey(key: string, owner: string): Reservation {
  const start = Buffer.from(key);
  return { start, end: successor(start), explanation: `${owner}; choose another key` };
}

/** Converts between the keys that an application uses, and the keys that the cluster stores. */
export class KeyPrefix {
  /** View of Synod's own code, which takes stored keys and reaches all of them. */
  static readonly STORED = new KeyPrefix('', []);

  readonly bytes: Buffer;
  private storedReservations: readonly ScanRange[] | undefined;

  /** @param reservations in key order; no two touch each other */
  constructor(
    readonly text: string,
    private readonly reservations: readonly Reservation[],
  ) {
    this.bytes = Buffer.from(text);
  }

  /** Stored ranges that lists and watches leave out, in key order. */
  get hidden(): readonly ScanRange[] {
    return (this.storedReservations ??= this.reservations.map((reservation) => this.range(reservation)));
  }

  add(key: Buffer): Buffer {
    return this.text === '' ? key : Buffer.concat([this.bytes, key]);
  }

  remove(stored: Buffer): Buffer {
    return this.text === '' ? stored : stored.subarray(this.bytes.length);
  }

  /** Returns the stored form of a range. An open end becomes the end of the prefix. */
  range(range: ScanRange): ScanRange {
    if (this.text === '') return range;
    const { start, end } = range;
    return { start: this.add(start), end: end.length === 0 ? (prefixEnd(this.bytes) as Buffer) : this.add(end) };
  }

  /** Reports whether a list or a watch must leave out a stored key. */
  hides(stored: Buffer): boolean {
    return rangeWith(this.hidden, stored) !== undefined;
  }

  /** Returns why the application may not use a key; undefined if it may. */
  refusal(key: Buffer, name: string): string | undefined {
    const reservation = rangeWith(this.reservations, key);
    return reservation && `${name} is reserved for ${reservation.explanation}`;
  }

  /** @throws {SynodError} `invalid-argument` if a key of the application is reserved */
  checkKey(key: Buffer, name: string): void {
    const refusal = this.refusal(key, name);
    if (refusal !== undefined) throw new SynodError('invalid-argument', refusal, { reason: 'reserved-key' });
  }

  /** Checks a key to which `add` has given the prefix. @throws {SynodError} `invalid-argument` if it was empty, too long or reserved */
  checkAdded(stored: Buffer, name: string): void {
    const key = this.remove(stored);
    checkKey(key.length === 0 ? key : stored, name);
    this.checkKey(key, name);
  }

  /** @throws {SynodError} `invalid-argument` if all keys of a range are reserved. An empty result would hide the caller's mistake. */
  checkRange({ start, end }: ScanRange, name: string): void {
    const reservation = rangeWith(this.reservations, start);
    if (reservation !== undefined && end.length > 0 && end.compare(reservation.end) <= 0) this.checkKey(start, name);
  }

  /** Checks the range of the keys that begin with a prefix. */
  checkPrefix(prefix: Buffer, name: string): void {
    this.checkRange({ start: prefix, end: prefixEnd(prefix) ?? Buffer.alloc(0) }, name);
  }

  /** Returns the parts of a stored range that a list shows, in their order. */
  visibleParts({ start, end }: ScanRange): ScanRange[] {
    const isBeforeEnd = (key: Buffer): boolean => end.length === 0 || key.compare(end) < 0;
    const parts: ScanRange[] = [];
    let from = start;
    for (const gap of this.hidden) {
      if (gap.end.compare(from) <= 0 || !isBeforeEnd(gap.start)) continue;
      if (from.compare(gap.start) < 0) parts.push({ start: from, end: gap.start });
      from = gap.end;
    }
    return isBeforeEnd(from) ? [...parts, { start: from, end }] : parts;
  }
}

/** Moves the start of a range out of the hidden keys. The start decides which shards a scan reads, and which ones its commit checks. */
export function withVisibleStart(range: ScanRange, hidden: readonly ScanRange[] = []): ScanRange {
  const gap = rangeWith(hidden, range.start);
  return gap === undefined ? range : { start: gap.end, end: range.end };
}

/** Returns the range that holds a key. The two ends of each range must begin with the same byte, which settles most keys. */
export function rangeWith<Range extends ScanRange>(ranges: readonly Range[], key: Buffer): Range | undefined {
  for (const range of ranges) if (key[0] === range.start[0] && contains(range, key)) return range;
  return undefined;
}
