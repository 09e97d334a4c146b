import { cursorAfter, keyOfCursor, type ListOrder, ORDERED_PREFIX, rangeAfter, type Row } from '@synod/messages';
import { prefixEnd, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { checkNotRestoring, type Declaration, decodeDefinition, type Definition } from './definition';
import { decodeEntry, type Layout, type Place } from './layout';
import type { Selection } from './selection';

export interface ViewRange extends ListOrder {
  readonly keysOnly: boolean;
  /** Whether the range can hold only the key `start`. */
  readonly isUnique?: boolean | undefined;
  /** Whether the caller will read the definition, and the records that the rows name. */
  readonly prefetch?: boolean | undefined;
}

/** Rows of one snapshot, or as one transaction sees them. */
export interface RowView {
  read(keys: readonly Buffer[]): Promise<(Row | undefined)[]>;
  /** Returns about `limit` rows, and the key after which to go on if there may be more. */
  scan(range: ViewRange, limit: number): Promise<{ readonly rows: readonly Row[]; readonly after: Buffer | undefined }>;
  /** Whether rows can change between two reads, by the writes of the reading transaction. */
  readonly isWritable?: boolean;
  /** Reports whether a query must leave out a record. */
  hides?(row: Row): boolean;
}

/** One collection as a process has opened it. */
export interface OpenCollection {
  readonly layout: Layout;
  readonly reader: CollectionReader;
  readonly declared: Declaration;
}

export interface KnownDefinition {
  readonly definition: Definition;
  readonly version: Timestamp;
}

/** Record that a query has found. */
export interface Match {
  /** Row that lists the record: an entry of the index, or the record itself. */
  readonly row: Row;
  readonly record: Place;
}

export interface MatchOptions {
  /** Number of rows to read at a time. */
  readonly limit: number;
  readonly reverse?: boolean | undefined;
  /** Key of the row after which to begin. */
  readonly after?: Buffer | undefined;
  /** Whether the values of records may be left out. */
  readonly keysOnly?: boolean;
  readonly prefetch?: boolean;
}

export interface PageRequest {
  readonly limit: number;
  readonly reverse: boolean;
  readonly cursor: string | undefined;
  /** Size of records at which the page ends early. */
  readonly bytesMax: number;
}

export interface FoundPage {
  /** Rows of the records. */
  readonly rows: Row[];
  readonly cursor: string | undefined;
  readonly selection: Selection;
  /** First match after the page. */
  readonly next: Match | undefined;
}

export const PAGE_RECORDS = { default: 100, max: 10_000 } as const;
const SCAN_ROWS = 1_000;
/** Number of records in one read. */
const READ_ROWS = 128;

/** Reads the definition and the records of one collection, for the SDK and for the gRPC calls of a node. */
export class CollectionReader {
  /** Definition that was read last. It is a guess: each use checks its version. */
  known: KnownDefinition | undefined;
  /** Highest version of a definition that was read. An old snapshot can set `known` back, but not this. */
  newestVersion: Timestamp = 0n;

  /** @param accept throws if the caller cannot work with a definition */
  constructor(
    readonly layout: Layout,
    private readonly accept?: (definition: Definition) => void,
  ) {}

  /** @throws {SynodError} `not-found` if the collection does not exist, or is being dropped; `failed-precondition` during its restore */
  async definition(view: Pick<RowView, 'read'>): Promise<Definition> {
    const [row] = await view.read([this.layout.prefix]);
    return this.definitionIn(row);
  }

  definitionIn(row: Pick<Row, 'value' | 'version'> | undefined): Definition {
    if (row === undefined) throw this.layout.error('not-found', 'it does not exist');
    if (row.version === this.known?.version) return this.known.definition;
    const definition = decodeDefinition(this.layout.name, row.value);
    if (definition.dropping) throw this.layout.error('not-found', 'it is being dropped; drop() finishes that');
    checkNotRestoring(this.layout.name, definition);
    this.accept?.(definition);
    this.known = { definition, version: row.version };
    if (row.version > this.newestVersion) this.newestVersion = row.version;
    return definition;
  }

  /** Yields the matches of a selection in batches, which may be empty. A record with several entries in the range counts at its first. */
  async *matches(view: RowView, selection: Selection, options: MatchOptions): AsyncGenerator<Match[], void> {
    const { index, start, isUnique } = selection;
    const order = this.orderOf(selection, options);
    const keysOnly = options.keysOnly === true && index === undefined;
    let { after, limit } = options;
    do {
      const rest = after === undefined ? order : rangeAfter(order, after, order);
      if (rest.start.compare(rest.end) >= 0) return;
      const page = await view.scan(
        { start: rest.start, end: rest.end, reverse: order.reverse, keysOnly, prefetch: options.prefetch, isUnique },
        Math.min(limit, SCAN_ROWS),
      );
      const matches: Match[] = [];
      for (const row of page.rows) {
        const { record, previous } = index
          ? decodeEntry(row.value)
          : { record: this.layout.placeOf(row.key), previous: '' };
        if (previous < start && view.hides?.(row) !== true) matches.push({ row, record });
      }
      yield matches;
      after = page.after;
      // Repeated records, and rows that the transaction has deleted, must not cost a request each.
      if (matches.length < limit) limit *= 2;
    } while (after !== undefined);
  }

  /** Yields the rows of the records of a selection, in batches. */
  async *records(view: RowView, selection: Selection, options: MatchOptions): AsyncGenerator<Row[], void> {
    for await (const matches of this.matches(view, selection, options))
      while (matches.length > 0)
        yield (await this.rowsOf(view, selection, matches.splice(0, READ_ROWS))).filter((row) => row !== undefined);
  }

  async count(view: RowView, selection: Selection, limit: number): Promise<number> {
    let count = 0;
    for await (const matches of this.matches(view, selection, { limit, keysOnly: true })) {
      count += matches.length;
      if (count >= limit) return limit;
    }
    return count;
  }

  /**
   * Reads one page by the known definition, and starts again if the snapshot has another. The shard sends the definition and the records
   * along with the entries, so a page is one request.
   * @param plan returns the selection of the query under a definition
   */
  async page(view: RowView, plan: (definition: Definition) => Selection, request: PageRequest): Promise<FoundPage> {
    const guess = this.known?.definition;
    const guessed = guess && this.pageBy(guess, view, plan, request);
    await guessed?.catch(() => undefined);
    const definition = await this.definition(view);
    return guessed !== undefined && definition === guess ? guessed : this.pageBy(definition, view, plan, request);
  }

  private async pageBy(
    definition: Definition,
    view: RowView,
    plan: (definition: Definition) => Selection,
    { limit, reverse, cursor, bytesMax }: PageRequest,
  ): Promise<FoundPage> {
    const selection = plan(definition);
    const order = this.orderOf(selection, { reverse });
    const after = cursor === undefined ? undefined : this.keyOf(order, cursor);
    const rows: Row[] = [];
    let last: Match | undefined;
    let bytes = 0;
    let missingCount = 0;
    // One more match tells whether this page is the last.
    for await (const matches of this.matches(view, selection, { limit: limit + 1, reverse, after, prefetch: true })) {
      let fetched: (Row | undefined)[] = [];
      for (const [at, match] of matches.entries()) {
        if (last !== undefined && (rows.length === limit || bytes >= bytesMax))
          return { rows, cursor: cursorAfter(order, last.row.key), selection, next: match };
        if (fetched.length === 0)
          fetched = await this.rowsOf(
            view,
            selection,
            matches.slice(at, at + Math.min(READ_ROWS, limit - rows.length + missingCount)),
          );
        const row = fetched.shift();
        if (row === undefined) {
          missingCount++;
          continue;
        }
        rows.push(row);
        bytes += row.value.length;
        last = match;
      }
    }
    return { rows, cursor: undefined, selection, next: undefined };
  }

  /** A row is undefined if the reading transaction has deleted the record since its scan, or if the view hides the record. */
  private async rowsOf(view: RowView, { index }: Selection, matches: readonly Match[]): Promise<(Row | undefined)[]> {
    if (index === undefined) return matches.map(({ row }) => row);
    const rows = await view.read(matches.map(({ record }) => this.layout.keyAt(record)));
    if (view.isWritable !== true && rows.includes(undefined))
      throw this.layout.error(
        'corrupt',
        `the index ${index.name} lists a missing record; run "synod collection check"`,
      );
    return rows.map((row) => (row && view.hides?.(row) === true ? undefined : row));
  }

  private orderOf({ start, end, scope }: Selection, { reverse = false }: Pick<MatchOptions, 'reverse'>): ListOrder {
    const { layout } = this;
    return {
      start: layout.keyAt(start),
      end: layout.keyAt(end),
      reverse,
      scope: scope && { start: layout.keyAt(scope.start), end: layout.keyAt(scope.end) },
    };
  }

  private keyOf(order: ListOrder, cursor: string): Buffer {
    try {
      return keyOfCursor(order, cursor, 'after');
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      const advice =
        'pass the cursor of the previous page, with the same index, values and direction; only bounds may change';
      throw this.layout.error(error.kind, `after is not a cursor of this query: ${advice}`);
    }
  }
}

/**
 * Returns the definitions of collections, by name. A definition is the first row of its collection, so each costs one short scan.
 * @param prefixes beginnings of their keys; by default that of all collections
 */
export async function readDefinitions(
  view: RowView,
  prefixes: readonly Buffer[] = [Buffer.from(ORDERED_PREFIX)],
): Promise<Map<string, Definition>> {
  const definitions = new Map<string, Definition>();
  for (const first of prefixes.toSorted((a, b) => a.compare(b))) {
    const end = prefixEnd(first) as Buffer;
    for (let start = first; start.compare(end) < 0;) {
      const [row] = (await view.scan({ start, end, reverse: false, keysOnly: false }, 1)).rows;
      if (row === undefined) break;
      const prefix = row.key.subarray(0, row.key.indexOf('/', ORDERED_PREFIX.length) + 1);
      const name = prefix.subarray(ORDERED_PREFIX.length, -1).toString();
      if (prefix.length === row.key.length) definitions.set(name, decodeDefinition(name, row.value));
      start = prefixEnd(prefix) as Buffer;
    }
  }
  return definitions;
}
