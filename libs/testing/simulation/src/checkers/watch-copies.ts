import { type Anomaly, type Verdict, verdictOf } from './verdict';

/** Batch that a watch has delivered. */
export interface ShownBatch {
  readonly changes: readonly ShownChange[];
  readonly cursor: string;
  readonly timestamp: bigint;
  readonly partial: boolean;
}

export interface ShownChange {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly version: bigint;
}

/** One attempt to put the same value into some keys, atomically. No other attempt has this value. */
export interface AttemptedPut {
  readonly keys: readonly string[];
  readonly value: string;
  readonly beganUs: number;
  /** Time at which the caller learned the outcome. */
  endedUs?: number;
  outcome: 'yes' | 'no' | 'unknown';
  /** Connection of a transaction, which may share a commit with that connection's others. Undefined for a write that commits alone. */
  readonly connection?: object | undefined;
  /** Key that the same transaction deletes. */
  readonly deletes?: string | undefined;
}

const CHECKS = [
  'changes-in-commit-order',
  'copy-equals-store',
  'copies-agree',
  'only-whole-commits-are-shown',
  'commits-are-shown',
] as const;
type Check = (typeof CHECKS)[number];

/** Copy of some keys that a watcher builds from a snapshot and the changes after it. It may be fed by several watches in turn. */
export class WatchCopy {
  readonly rows = new Map<string, string>();
  /** Changes after the snapshot. */
  readonly changes: ShownChange[] = [];
  readonly faults: [Check, string][] = [];
  cursor: string | undefined;
  /** Timestamp of the snapshot, and the time at which its first page arrived. */
  start: { readonly ts: bigint; readonly atUs: number } | undefined;
  timestamp = 0n;
  /** Whether the watcher has read beyond all acknowledged writes. */
  isFinal = false;
  private hasSnapshot = false;

  constructor(
    readonly name: string,
    readonly covers: (key: string) => boolean,
  ) {}

  add({ changes, cursor, timestamp, partial }: ShownBatch, nowUs: number): void {
    this.start ??= { ts: timestamp, atUs: nowUs };
    if (timestamp < this.timestamp) this.misordered(`goes back from ${this.timestamp} to ${timestamp}`);
    // In the middle of a drop, the cursor stands just before the drop's commit.
    const lastTs = partial && this.hasSnapshot ? timestamp + 1n : timestamp;
    for (const change of changes) {
      const { key, value, version } = change;
      const isInPlace = this.hasSnapshot
        ? version > this.timestamp && version >= (this.changes.at(-1)?.version ?? 0n)
        : timestamp === this.start.ts && !this.rows.has(key);
      if (!isInPlace || version > lastTs || !this.covers(key))
        this.misordered(`shows ${textOf(change)} between the cursors at ${this.timestamp} and ${timestamp}`);
      if (this.hasSnapshot) this.changes.push({ key, value, version });
      if (value === undefined) this.rows.delete(key);
      else this.rows.set(key, value);
    }
    this.hasSnapshot ||= !partial;
    [this.cursor, this.timestamp] = [cursor, timestamp];
  }

  /** Returns a function that compares the present copy with the store's rows at the copy's timestamp, whenever they have been read. */
  comparison(): (stored: Iterable<{ readonly key: string; readonly value: string }>) => void {
    const [own, { timestamp }] = [[...this.rows], this];
    return (stored) => {
      const difference = differenceOf(own.map(rowText), this.rowsAmong(stored));
      if (difference !== undefined)
        this.faults.push(['copy-equals-store', `${this.name} and the store differ at ${timestamp} in ${difference}`]);
    };
  }

  equals(stored: Iterable<{ readonly key: string; readonly value: string }>): boolean {
    return this.hasSnapshot && differenceOf([...this.rows].map(rowText), this.rowsAmong(stored)) === undefined;
  }

  private rowsAmong(stored: Iterable<{ readonly key: string; readonly value: string }>): string[] {
    return [...stored].filter(({ key }) => this.covers(key)).map(({ key, value }) => rowText([key, value]));
  }

  private misordered(detail: string): void {
    this.faults.push(['changes-in-commit-order', `${this.name} ${detail}`]);
  }
}

/** Judges the copies of watchers against each other and against the writers' outcomes. Returns the verdicts by name. */
export function checkWatchCopies(copies: readonly WatchCopy[], puts: readonly AttemptedPut[]): Record<Check, Verdict> {
  const faults = copies.flatMap((copy) => [...copy.faults, ...faultsAgainst(copy, puts)]);
  for (const [index, a] of copies.entries()) {
    for (const b of copies.slice(0, index)) {
      const isShared = ({ key, version }: ShownChange): boolean =>
        [a, b].every((copy) => copy.covers(key) && version > (copy.start?.ts ?? 0n) && version <= copy.timestamp);
      const difference = differenceOf(a.changes.filter(isShared).map(textOf), b.changes.filter(isShared).map(textOf));
      if (difference !== undefined) faults.push(['copies-agree', `${a.name} and ${b.name} differ in ${difference}`]);
    }
  }
  const anomalies = (check: Check): Anomaly[] =>
    faults.filter(([name]) => name === check).map(([name, detail]) => ({ name, detail, operations: [] }));
  return Object.fromEntries(CHECKS.map((check) => [check, verdictOf(anomalies(check))])) as Record<Check, Verdict>;
}

function* faultsAgainst(copy: WatchCopy, puts: readonly AttemptedPut[]): Generator<[Check, string]> {
  const byValue = Map.groupBy(copy.changes, ({ value }) => value);
  const commits = Map.groupBy(copy.changes, ({ version }) => version);
  const commitOf = ({ value }: AttemptedPut): readonly ShownChange[] =>
    commits.get(byValue.get(value)?.[0]?.version ?? -1n) ?? [];
  for (const put of puts) {
    const { value, beganUs, outcome } = put;
    const [keys, shown] = [put.keys.filter(copy.covers), byValue.get(value) ?? []];
    const text = `the put of ${short(value)} into ${put.keys.join(', ')}`;
    const companions = (): AttemptedPut[] => puts.filter((other) => mayShareCommit(put, other));
    const isWholeIn = (commit: readonly ShownChange[]): boolean =>
      keys.every(
        (key) =>
          commit.some((change) => change.key === key && change.value === value) ||
          companions().some((later) => overwrites(later, put, key, commit)),
      );
    if (shown.length > 0) {
      const isOneCommit = shown.every(({ version }) => version === shown[0]?.version);
      const hasOwnKeys = shown.length === keys.filter((key) => shown.some((change) => change.key === key)).length;
      if (outcome === 'no' || !isOneCommit || !hasOwnKeys || !isWholeIn(commitOf(put)))
        yield [
          'only-whole-commits-are-shown',
          `${copy.name} shows ${shown.map(textOf).join(', ')}; ${text}: ${outcome}`,
        ];
    } else if (outcome === 'yes' && keys.length > 0 && copy.isFinal && beganUs > (copy.start?.atUs ?? Infinity)) {
      if (!companions().map(commitOf).some(isWholeIn)) yield ['commits-are-shown', `${copy.name} misses ${text}`];
    }
  }
}

/** Reports whether two transactions of one connection were in progress at the same time. */
function mayShareCommit(put: AttemptedPut, other: AttemptedPut): boolean {
  if (put === other || put.connection === undefined || put.connection !== other.connection) return false;
  const overlaps = put.beganUs <= (other.endedUs ?? Infinity) && other.beganUs <= (put.endedUs ?? Infinity);
  return overlaps && other.outcome !== 'no';
}

/** Reports whether a shared commit shows that `later` has run after `earlier`, and has written the last value of a key. */
function overwrites(later: AttemptedPut, earlier: AttemptedPut, key: string, commit: readonly ShownChange[]): boolean {
  if (commit.some((change) => change.value === earlier.value && later.keys.includes(change.key))) return false;
  const value = commit.find((change) => change.key === key)?.value;
  // The deletion of a key that had no value before the commit is no change.
  return value === undefined ? later.deletes === key : value === later.value;
}

/** Returns a line that only one list has; undefined if there is none. */
function differenceOf(a: readonly string[], b: readonly string[]): string | undefined {
  const [inA, inB] = [new Set(a), new Set(b)];
  const found = a.find((line) => !inB.has(line)) ?? b.find((line) => !inA.has(line));
  return found === undefined ? undefined : short(found);
}

function rowText([key, value]: readonly [string, string]): string {
  return `${key}=${value}`;
}

function textOf({ key, value = '(deleted)', version }: ShownChange): string {
  return `${version}: ${key}=${short(value)}`;
}

function short(text: string): string {
  return text.slice(0, 60);
}
