import { rangeOf, type Routing, scanRoot, type ShardRouter, surveyRoot } from '@synod/routing';
import {
  collectionOf,
  collectionPrefix,
  KeyPrefix,
  Namespace,
  type Row,
  SCAN_ROWS_MAX,
  type ScanRange,
} from '@synod/messages';
import {
  checkNotRestoring,
  CollectionReader,
  decodeDefinition,
  Layout,
  planJobQuery,
  type Position,
  type QuerySpan,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { SizedSplit } from '../job';
import type { InputRows } from './job-store';

/** Number of rows that a shard measures exactly. It estimates the size of its remaining rows. */
const COUNTED_ROWS = 1_000;
/**
 * Threshold for a small split. If splits are smaller than this, the shards measure as many rows as they can instead of estimating sizes.
 * Estimates omit recent writes, and are too coarse for small splits.
 */
const SMALL_SPLIT_BYTES = 1 << 20;
/** Assumed size of a record, as a multiple of its entry in an index. */
const RECORD_PER_ENTRY = 4;
const PARALLEL_MAX = 16;
const SAMPLE = { places: 64, rowsPerPlace: 16, bytesPerRow: 128 } as const;

/** Range of keys of one root, with its estimated size. */
interface Piece extends ScanRange {
  readonly shard: number;
  readonly bytes: number;
}

/** Plans a job's input from the shards' size estimates. The splits cover every shard, so a wrong estimate cannot lose a row. */
export class InputSurvey {
  constructor(
    private readonly router: ShardRouter,
    private readonly routing: Routing,
    private readonly rows: InputRows,
  ) {}

  /**
   * Divides the input into splits. A large shard is cut into several splits, and small shards share a split.
   * @throws {SynodError} `not-found` if there is no such collection, or if no key has a prefix that needs keys
   */
  async splits(splitBytesFor: (inputBytes: number) => number): Promise<SizedSplit[]> {
    const limit = splitBytesFor(0) < SMALL_SPLIT_BYTES ? SCAN_ROWS_MAX : COUNTED_ROWS;
    if (this.rows.condition !== undefined) return this.querySplits(this.rows.condition, limit, splitBytesFor);
    const shards = await this.wholeShards(limit);
    await this.checkExists(shards);
    await this.checkWhole();
    const splitBytes = splitBytesFor(totalBytes(shards));
    const pieces: Piece[] = [];
    for (const shard of shards)
      pieces.push(...(shard.bytes > 1.5 * splitBytes ? await this.divide(shard, limit, splitBytes) : [shard]));
    return grouped(pieces, splitBytes).map((group) => this.splitOf(group));
  }

  /** Refuses a collection that cannot be read, or a condition that cannot be planned. Reads no records. */
  async check(): Promise<void> {
    const { prefix, condition } = this.rows;
    const collection = collectionOf(prefix);
    if (collection === undefined) return;
    const layout = new Layout(collection);
    const row = await this.definitionRow(collection);
    if (row === undefined) throw missingCollection(collection);
    const definition = new CollectionReader(layout).definitionIn(row);
    if (condition !== undefined) planJobQuery(layout, definition, condition, this.rows.unchecked);
  }

  /**
   * Returns the first bytes of some values, sampled evenly across the largest shard. One shard is representative, because keys are
   * assigned to shards by hash.
   */
  async sample(): Promise<Buffer[]> {
    const largest = (await this.wholeShards(COUNTED_ROWS)).reduce((a, b) => (b.bytes > a.bytes ? b : a));
    const sample: Buffer[] = [];
    for (const piece of await this.divide(largest, COUNTED_ROWS, Math.ceil(largest.bytes / SAMPLE.places) || 1)) {
      for (const { value } of await this.firstRows(piece, SAMPLE.rowsPerPlace))
        sample.push(Buffer.from(value.subarray(0, SAMPLE.bytesPerRow)));
    }
    return sample;
  }

  /** Divides a query by the sizes of the ranges that it reads. The first split has no start, and the last no end. */
  private async querySplits(
    condition: string,
    limit: number,
    splitBytesFor: (inputBytes: number) => number,
  ): Promise<SizedSplit[]> {
    const collection = collectionOf(this.rows.prefix) as string;
    const layout = new Layout(collection);
    const definition = new CollectionReader(layout).definitionIn(await this.definitionRow(collection));
    const { choice, spans } = planJobQuery(layout, definition, condition, this.rows.unchecked);
    const shards: { span: QuerySpan; whole: Piece; weight: number; bytes: number }[] = [];
    for (const span of spans) {
      const weight = span.isIndex ? RECORD_PER_ENTRY : 1;
      for (const whole of await this.wholeShards(limit, span))
        shards.push({ span, whole, weight, bytes: weight * whole.bytes });
    }
    const splitBytes = splitBytesFor(totalBytes(shards));
    const pieces: { after: Position; bytes: number }[] = [];
    for (const { span, whole, weight, bytes } of shards) {
      for (const piece of bytes > 1.5 * splitBytes ? await this.divide(whole, limit, splitBytes / weight) : [whole])
        if (span.scans(piece.start, piece.end))
          pieces.push({ after: span.positionOf(piece.start), bytes: weight * piece.bytes });
    }
    const groups = grouped(pieces, splitBytes);
    const cutAt = (at: number): string =>
      at === 0 ? '' : Buffer.from(groups[at]?.[0]?.after ?? '', 'latin1').toString('base64');
    return groups.map((group, at) => {
      const query = { collection, choice: [...choice], after: cutAt(at), through: cutAt(at + 1) };
      const bytes = totalBytes(group);
      return { split: { store: { readTs: String(this.rows.readTs), query, bytes } }, bytes };
    });
  }

  /** Returns the key ranges of the input in each shard, with their estimated sizes. Leaves out the reserved keys. */
  private async wholeShards(limit: number, range: ScanRange = rangeOf({ prefix: this.rows.prefix })): Promise<Piece[]> {
    const { map } = this.routing;
    const { prefix } = this.rows;
    const keys = collectionOf(prefix) === undefined ? Namespace.ofKey(prefix).keys : KeyPrefix.STORED;
    const waiting = map.rootsOf(range).flatMap((shard) => {
      const later = shard < map.hashedCount ? [] : map.heirsOf(shard, range).slice(1);
      const edges = later.map((heir) => Buffer.from(map.spanOf(heir)?.start ?? '', 'latin1'));
      return [range.start, ...edges]
        .flatMap((start, at) => keys.visibleParts({ start, end: edges[at] ?? range.end }))
        .map((part) => ({ ...part, shard }));
    });
    const pieces: Piece[] = [];
    while (waiting.length > 0) {
      const round = waiting.splice(0, PARALLEL_MAX).map((shard) => this.divide(shard, limit, Number.MAX_SAFE_INTEGER));
      pieces.push(...(await Promise.all(round)).flat());
    }
    return pieces;
  }

  private async divide(whole: Omit<Piece, 'bytes'>, limit: number, pieceBytes: number): Promise<Piece[]> {
    const pieces = await surveyRoot(this.router, this.routing.map, { ...whole, limit, pieceBytes });
    return pieces.map((piece) => ({ ...piece, shard: whole.shard }));
  }

  /** Refuses a mistaken input. A declared collection may be empty, and so may a prefix, unless it needs keys. */
  private async checkExists(shards: readonly Piece[]): Promise<void> {
    const collection = collectionOf(this.rows.prefix);
    if (collection === undefined && this.rows.needsKeys !== true) return;
    for (const shard of shards.toSorted((a, b) => b.bytes - a.bytes))
      if ((await this.firstRows(shard, 1)).length > 0) return;
    if (collection !== undefined) return this.check();
    const { keys, name, isDefault } = Namespace.ofKey(this.rows.prefix);
    const prefix = JSON.stringify(keys.remove(this.rows.prefix).toString());
    throw new SynodError(
      'not-found',
      `no key of the ${isDefault ? 'store' : `namespace ${name}`} begins with ${prefix}`,
    );
  }

  /** Refuses a collection whose restore is unfinished. */
  private async checkWhole(): Promise<void> {
    const name = collectionOf(this.rows.prefix);
    if (name === undefined) return;
    const row = await this.definitionRow(name);
    checkNotRestoring(name, row && decodeDefinition(name, row.value));
  }

  private async definitionRow(name: string): Promise<Row | undefined> {
    const start = collectionPrefix(name);
    const end = Buffer.concat([start, Buffer.alloc(1)]);
    const [row] = await this.firstRows({ shard: this.routing.map.rootOf(start), start, end, bytes: 0 }, 1);
    return row;
  }

  private async firstRows({ shard, start, end }: Piece, limit: number): Promise<readonly Row[]> {
    return (await scanRoot(this.router, { kind: 'scan', shard, start, end, limit, readTs: this.rows.readTs })).rows;
  }

  private splitOf(pieces: readonly Piece[]): SizedSplit {
    const ranges = pieces.map(({ shard, start, end }) => ({
      shard,
      start: start.toString('base64'),
      end: end.toString('base64'),
    }));
    const bytes = totalBytes(pieces);
    return { split: { store: { readTs: String(this.rows.readTs), ranges, bytes } }, bytes };
  }
}

export function missingCollection(name: string): SynodError {
  return new Layout(name).error('not-found', 'it does not exist', { reason: 'collection-not-found' });
}

/** Joins consecutive key ranges into groups of about `splitBytes` bytes. */
function grouped<T extends Pick<Piece, 'bytes'>>(pieces: readonly T[], splitBytes: number): T[][] {
  const groups: T[][] = [[]];
  let [offset, index] = [0, 0];
  for (const piece of pieces) {
    const wanted = piece.bytes === 0 ? index : Math.floor((offset + piece.bytes / 2) / splitBytes);
    if (wanted > index && offset > 0) groups.push([]);
    groups.at(-1)?.push(piece);
    [offset, index] = [offset + piece.bytes, wanted];
  }
  return groups;
}

function totalBytes(pieces: readonly Pick<Piece, 'bytes'>[]): number {
  return pieces.reduce((sum, { bytes }) => sum + bytes, 0);
}
