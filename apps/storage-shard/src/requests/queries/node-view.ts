import { clipped } from '@synod/accounts';
import {
  type AnswerTo,
  BATCH_OPERATIONS_MAX,
  type ListResult,
  type RequestOf,
  type Row,
  type ScanRange,
  TRANSACTION_BYTES_MAX,
} from '@synod/messages';
import {
  type ByteRange,
  cursorOverRows,
  HIGHEST,
  type Holders,
  keepRows,
  keyOfPlace,
  type Layout,
  placeInKey,
  type RangeList,
  type RangesPage,
  RECORDS,
  type RowCursor,
  type StepRecord,
  type StepView,
  type StoredPage,
  type StoredRow,
  storedRowOf,
  type ViewRange,
} from '@synod/records';
import { isOverdue } from '@synod/routing';
import {
  type Call,
  callWithin,
  type Clock,
  isTooLarge,
  originOfPart,
  successor,
  SynodError,
  tooLarge,
  type Work,
} from '@synod/runtime';
import { isCold, type Part, type StoredVersions } from '@synod/table-engine';
import type { ShardId } from '@synod/two-phase-commit';
import { type ChosenSnapshot, NeedsOracle } from '../../leader/reads/chosen-snapshot';
import { keysIn } from '../../leader/reads/reads';
import {
  covers,
  hullOf,
  namesOf,
  type PausingWork,
  type StepReads,
  type WantedPage,
} from '../../leader/reads/step-reads';
import type { RequestHost } from '../../leader/shard-host';
import { keyBytes, keyText } from '../../state/rows/key-text';
import type { RequestNode } from '../declaration';
import { listAtNode } from '../kinds/list';
import { CollectionShards } from './collection-shards';
import type { LedShards } from './led-shards';

/** Time limit for the reads of one step at other nodes, unless the caller leaves sooner. */
const STEP_US = 30_000_000;
/** Number of rows that a step lists at a time. Another node sends more, to save round trips. */
const PAGE_ROWS = 1_000;
/** A slice ends after this time, or after it has asked for this many rows. The start of a page costs as much as `rowsPerRange`, and a seek within it as much as `rowsPerSeek`. */
const SLICE = { us: 2_000, rows: 2_200, rowsPerRange: 100, rowsPerSeek: 4 } as const;

/** Surroundings of one step. */
export interface StepScope {
  readonly node: RequestNode;
  /** Shard that the client has addressed. */
  readonly host: RequestHost;
  readonly layout: Layout;
  readonly work: Work;
  readonly record: StepRecord;
  readonly hidesOverdue: boolean;
}

type Listed = Pick<ListResult, 'resume' | 'skippedShards'> & { readonly rows: readonly StoredRow[] };

/**
 * Rows of a snapshot, for one step of a query. The node reads the shards that it leads directly, and asks the leaders of the others.
 *
 * A step with a chosen snapshot has its first slice already. Any other step asks for it in its first read, which takes a snapshot of the
 * store before it waits (invariant `waiting-adds-no-work`).
 */
export class NodeView implements StepView {
  readonly holders: Holders | undefined;
  /** Reads of the addressed shard. */
  private readonly home: StepReads;
  private readonly options: { readonly call: Call };
  private readonly clock: Clock;
  private sliceEndUs: number;
  private sliceRows = 0;
  /** Pages of the addressed shard that the step has asked for in this turn. */
  private due: { readonly wanted: WantedPage[]; readonly pages: Promise<StoredVersions[] | undefined> } | undefined;

  /** @param chosen present if this leader has chosen the snapshot */
  constructor(
    private readonly scope: StepScope,
    private readonly shards: LedShards,
    private readonly chosen?: ChosenSnapshot,
  ) {
    this.home = shards.home;
    this.holders = chosen === undefined && !this.ownsCollection() ? this.findHolders() : undefined;
    this.clock = scope.node.router.waits.clock;
    const nowUs = this.clock.monotonicUs();
    this.options = { call: callWithin(this.clock, Math.min(STEP_US, (scope.work.deadlineUs ?? Infinity) - nowUs)) };
    this.sliceEndUs = chosen === undefined ? nowUs : nowUs + SLICE.us;
  }

  async scan(range: ViewRange, limit: number): Promise<StoredPage> {
    const page = await this.firstRows(range, limit);
    if (this.chosen?.hasOpenWrites === true) {
      const { start, end, reverse } = range;
      const [from, to] =
        page.after === undefined ? [start, end] : reverse ? [page.after, end] : [start, successor(page.after)];
      await this.chosen.check((written) => keysIn(written, from, to));
    }
    return page;
  }

  async scanRanges({ ranges, reverse, keysOnly }: RangeList, limit: number): Promise<RangesPage | undefined> {
    const { layout } = this.scope;
    const ends = [ranges[0], ranges.at(-1)] as Part[];
    const { start, end } = hullOf(
      ends.map((range) => ({ start: layout.keyAt(range.start), end: layout.keyAt(range.end) })),
    );
    const parts = { prefix: layout.prefix, list: ranges };
    const wanted = { start, end, parts, reverse, keysOnly, limit: Math.min(limit, PAGE_ROWS) };
    const page = await this.pageAtHome(wanted);
    if (page !== undefined && this.chosen?.hasOpenWrites === true)
      await this.chosen.check((written) =>
        keysIn(written, start, end, (key) => covers(wanted, page.resume, keyBytes(key))),
      );
    return page;
  }

  async locate(places: readonly ByteRange[]): Promise<RowCursor> {
    const { host, layout } = this.scope;
    if (this.chosen?.hasOpenWrites === true) {
      const names = namesOf(layout, places);
      await this.chosen.check((written) => names.filter((name) => written.has(name)));
    }
    // Every shard of a collection has a copy of its definition, whose place is empty.
    const isDefinition = places.every(({ start, end }) => start === end);
    if (!isDefinition && this.isLate()) await this.pause();
    if (isDefinition ? host.parts.owns(layout.prefix) : this.ownsCollection())
      try {
        if (!isDefinition) host.load.recordRead(() => places.map((place) => keyOfPlace(layout, place)));
        return await this.home.locate(layout, places);
      } catch (error) {
        if (!hasKind(error, 'wrong-shard')) throw error;
      }
    const { holders } = this;
    const here = await holders?.locateHere(places.map((place) => ({ place, shard: holders.shardOf(place) })));
    return here ?? cursorOverRows(await this.readAtOwners(places.map((place) => keyOfPlace(layout, place))));
  }

  hides(row: Row): boolean {
    return this.scope.hidesOverdue && isOverdue(row, this.home.readTs);
  }

  /** The step must have waited for the batches in flight, which may write any deadline. */
  needsDeadlines(): boolean {
    const { host, layout, hidesOverdue } = this.scope;
    if (!hidesOverdue) return false;
    const records = { start: layout.keyAt(RECORDS), end: layout.keyAt(RECORDS + HIGHEST) };
    return !this.isAtHome(records) || host.expiry.due.mayBeOverdueAt(this.home.readTs);
  }

  isLate(): boolean {
    return this.clock.monotonicUs() >= this.sliceEndUs;
  }

  async pause(): Promise<void> {
    await this.scope.work.slice();
    this.sliceEndUs = this.clock.monotonicUs() + SLICE.us;
    this.sliceRows = 0;
  }

  private ownsCollection(): boolean {
    const { host, layout } = this.scope;
    return host.parts.owns(layout.prefix) && host.stateMachine.ownership.ownsCollection(layout.prefix);
  }

  private findHolders(): Holders | undefined {
    const { node, layout, hidesOverdue } = this.scope;
    const { routing } = node.router;
    // A node of release 0.5.0 would ignore the batch, and run the step.
    if (!routing.store.supports('query-batches')) return undefined;
    let shards: CollectionShards | undefined;
    const { readTs } = this.home;
    return {
      shardOf: (place) => (shards ??= CollectionShards.in(routing.map, layout.prefix)).shardOf(place),
      nodeOf: (shard) => (this.shards.hostOf(shard) === undefined ? routing.firstNodeOf(shard) : undefined),
      locateHere: (rows) => this.shards.locate(rows).catch(unlessMoved),
      ask: async ([shard, ...otherShards], step, batch) => {
        const { qualifiedName: collection } = layout;
        const request = { shard: shard as ShardId, otherShards, collection, readTs, step, batch, hidesOverdue };
        return (await this.send({ kind: 'query', ...request, attested: undefined })).result;
      },
    };
  }

  /** Reports whether the addressed shard has all keys of a range. */
  private isAtHome({ start, end }: ScanRange): boolean {
    const { parts, stateMachine } = this.scope.host;
    const { ownership } = stateMachine;
    if (!parts.owns(start) || !ownership.owns(start)) return false;
    return ownership.owner === undefined || keyText(end) <= ownership.owner.span.end;
  }

  private readonly pauseIfLate = (): Promise<void> | undefined => (this.isLate() ? this.pause() : undefined);

  /** Waits until a slice has room for some rows. The clock is not enough, because many ranges begin before any has used time. */
  private reserve(rowCount: number): Promise<void> | undefined {
    this.sliceRows += rowCount;
    if (this.sliceRows <= SLICE.rows && !this.isLate()) return undefined;
    return this.pause().then(() => void (this.sliceRows = rowCount));
  }

  /** Returns the slices for a page of up to `limit` rows. */
  private workFor(limit: number): PausingWork {
    return {
      slice: () => this.reserve(SLICE.rowsPerRange + limit),
      pause: (seek) => (seek === undefined ? this.pauseIfLate() : this.reserve(SLICE.rowsPerSeek + seek)),
    };
  }

  /**
   * Reads a page at the addressed shard, along with the others that the step asks for in this turn: those of the runs of a merge, or of the
   * parents of a relation. Returns undefined if the page must be read alone, from whichever shards have it.
   */
  private pageAtHome(page: WantedPage): Promise<Listed | undefined> | undefined {
    const { host } = this.scope;
    // Pages of their own wait for the disk together.
    if (!this.isAtHome(page) || host.rows.read({}, ({ rows }) => isCold(rows.store))) return undefined;
    host.load.recordRead(() => [page.start]);
    if (this.due === undefined) {
      const wanted: WantedPage[] = [];
      this.due = { wanted, pages: Promise.resolve(wanted).then(this.readDue) };
    }
    const at = this.due.wanted.push(page) - 1;
    return this.due.pages.then((pages) => pages && listedIn(pages[at] as StoredVersions));
  }

  private readonly readDue = async (wanted: readonly WantedPage[]): Promise<StoredVersions[] | undefined> => {
    this.due = undefined;
    // A split may have been applied since the first page was asked for.
    if (!this.isAtHome(hullOf(wanted))) return undefined;
    const { epoch } = this.scope.host.stateMachine.ownership;
    try {
      return await this.home.scan(wanted, epoch, this.workFor((wanted[0] as WantedPage).limit));
    } catch (error) {
      // The cause may lie between the ranges.
      if (hasKind(error, 'wrong-shard') || hasKind(error, 'disputed')) return undefined;
      throw error;
    }
  };

  private async firstRows({ start, end, reverse, keysOnly }: ViewRange, limit: number): Promise<StoredPage> {
    const { readTs } = this.home;
    for (;;) {
      const own = await this.pageAtHome({ start, end, reverse, keysOnly, limit: Math.min(limit, PAGE_ROWS) });
      const { answer, beyond } =
        own !== undefined
          ? { answer: own, beyond: undefined }
          : await this.scope.node.router.divider.inOrder(
              { start, end, reverse },
              this.options,
              ({ shard, otherShards, epochs }) =>
                this.list({ kind: 'list', shard, otherShards, epochs, start, end, limit, readTs, reverse, keysOnly }),
            );
      const { rows, resume } = answer;
      const rest: ScanRange | undefined =
        resume === undefined ? beyond : reverse ? { start, end: successor(resume) } : { start: resume, end };
      if (rest === undefined || rows.length > 0) return { rows, after: rest && rows.at(-1)?.key };
      ({ start, end } = rest);
    }
  }

  private async list(request: RequestOf<'list'>): Promise<Listed> {
    const limit = Math.min(request.limit, PAGE_ROWS);
    const isHome = request.shard === this.scope.host.parts.shard && request.otherShards.length === 0;
    if (this.chosen !== undefined && !isHome) throw new NeedsOracle();
    if (request.otherShards.length > 0) return listedOf(await this.listSeveral(request, limit));
    const work = this.workFor(limit);
    const epoch = request.epochs?.[0] ?? 0;
    const pages = await this.ifLedHere(request, (reads) => reads.scan([{ ...request, limit }], epoch, work));
    if (pages !== undefined) return listedIn(pages[0] as StoredVersions);
    return listedOf(await this.send(request));
  }

  /** Lists shards of one node, most of which are empty. */
  private async listSeveral(request: RequestOf<'list'>, limit: number): Promise<ListResult> {
    const { node, work } = this.scope;
    const { router, replicas } = node;
    const host = replicas.hosts.get(request.shard);
    if (host?.serves === true)
      try {
        host.load.record(request);
        return await router.readHere({ ...request, limit }, (list) => listAtNode(replicas.hosts, list, work));
      } catch (error) {
        if (!hasKind(error, 'not-leader')) throw error;
      }
    return this.send(request);
  }

  /** Reads the first keys, as many as fit into the answers. */
  private async readAtOwners(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    const { divider } = this.scope.node.router;
    try {
      return (
        await divider.byKeys(keys, this.options, async (shard, own) => ({ values: await this.readAt(shard, own) }))
      ).values;
    } catch (error) {
      if (!isTooLarge(error) || keys.length < 2) throw error;
      return this.readAtOwners(keys.slice(0, Math.ceil(keys.length / 4)));
    }
  }

  private async readAt(shard: ShardId, keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    if (this.chosen !== undefined && shard !== this.scope.host.parts.shard) return this.readUnchanged(shard, keys);
    const request = { kind: 'read', shard, keys, readTs: this.home.readTs } as const;
    const rows = await this.ifLedHere(request, (reads) => this.copyRows(reads, keys));
    if (rows !== undefined) return rows;
    const { values } = await this.send(request);
    return values.map(
      ({ value, version, deadline }, at) => value && { key: keys[at] as Buffer, value, version, deadline },
    );
  }

  /** Reads rows of another shard for a chosen snapshot (invariant `chosen-snapshots-meet-no-newer-row`). */
  private async readUnchanged(shard: ShardId, keys: readonly Buffer[]): Promise<Row[]> {
    if (keys.length > BATCH_OPERATIONS_MAX) throw new NeedsOracle();
    const { values } = await this.getNewest({ kind: 'get', shard, keys, wait: true });
    return keys.map((key, at) => {
      const found = values[at];
      // The time of a deletion may be forgotten.
      if (found === undefined || found === 'locked' || found.value === undefined) throw new NeedsOracle();
      if (found.version > this.home.readTs) throw new NeedsOracle();
      return { key, value: found.value, version: found.version, deadline: found.deadline };
    });
  }

  private async getNewest(request: RequestOf<'get'>): Promise<AnswerTo<'get'>> {
    const { node, layout, work } = this.scope;
    const host = this.shards.hostOf(request.shard);
    if (host?.parts.owns(layout.prefix) === true)
      try {
        host.checkHasSpan();
        host.load.record(request);
        return await node.router.readHere(request, (get) => host.reads.get(get, work));
      } catch (error) {
        if (!hasKind(error, 'not-leader')) throw error;
      }
    return this.send(request);
  }

  /** Reads rows that must outlast the wait for the answers of other shards. */
  private async copyRows(reads: StepReads, keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    const { layout } = this.scope;
    await this.reserve(keys.length);
    const cursor = await reads.locate(
      layout,
      keys.map((key) => placeInKey(layout, key)),
    );
    let bytes = 0;
    return keepRows(cursor, ({ value }) => {
      bytes += value.length;
      if (bytes > TRANSACTION_BYTES_MAX) throw tooLarge(`records hold more than ${TRANSACTION_BYTES_MAX} bytes`);
      return this.pauseIfLate();
    });
  }

  /** Runs `read` in place of a request. Returns undefined if another node leads the shard. */
  private async ifLedHere<T>(
    request: RequestOf<'read' | 'list'>,
    read: (reads: StepReads) => Promise<T>,
  ): Promise<T | undefined> {
    const host = this.shards.hostOf(request.shard);
    if (host === undefined) return undefined;
    host.load.record(request);
    try {
      return await read(await this.shards.readsOf(host));
    } catch (error) {
      // The client would take this error as news about the shard that it has addressed.
      if (host === this.scope.host || !hasKind(error, 'not-leader')) throw error;
      return undefined;
    }
  }

  /** Asks another node, which charges its work to this query. */
  private send<const R extends RequestOf<'get' | 'read' | 'list' | 'query'>>(request: R): Promise<AnswerTo<R>> {
    const { node, work, record } = this.scope;
    const origin = originOfPart(work.origin ?? '', clipped(record.shape));
    return node.router.send(request, { call: { ...this.options.call, origin } });
  }
}

function listedIn({ entries, resume }: StoredVersions): Listed {
  return { rows: entries, resume, skippedShards: [] };
}

function listedOf({ rows, resume, skippedShards }: ListResult): Listed {
  return { rows: rows.map(storedRowOf), resume, skippedShards };
}

/** Returns undefined for an error after which a plain read may still succeed, or fail for a better reason. */
function unlessMoved(error: unknown): undefined {
  if (!hasKind(error, 'wrong-shard') && !hasKind(error, 'not-leader') && !hasKind(error, 'disputed')) throw error;
}

function hasKind(error: unknown, kind: SynodError['kind']): boolean {
  return error instanceof SynodError && error.kind === kind;
}
