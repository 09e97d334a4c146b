import type { Row } from '@synod/messages';
import {
  AGGREGATE_OPTIONS,
  checkStored,
  countMatches,
  Execution,
  type Fields,
  type FoundPage,
  type Match,
  naming,
  packed,
  pathsOf,
  type Plan,
  type Query,
  type QueryScope,
  readFirst,
  readPage,
  recordOf,
  reportOf,
  type RowView,
  type Selection,
  selectionOf,
  selectsAll,
  totalsOf,
  withoutVersions,
} from '@synod/records';
import { conceal } from '@synod/runtime';
import type { QueryPlan } from '../api/queries';
import type { Query as PublicQuery, RecordEntry, RecordPage, RecordQuery } from '../api/query-results';
import { checkInteger } from '../arguments';
import { endable, type Ending, refuseJson } from '../iteration';
import { expiresAtOf } from '../store/values';
import type { Context } from './context';
import { begin, beginSteps, PAGE_OPTIONS, flagOf, pageRequestOf } from './options';
import { type Join, Joiner } from './relations/joiner';
import type { Target } from './relations/target';
import { fittedQuery } from './schema-fit';
import type { Scope } from './scope';
import { type Admit, admittingScope, readServedPage, servedTextOf } from './served-page';

/** Number of records that a loop in a writing transaction reads ahead. Each is a possible conflict. */
const TRANSACTION_BATCH = 128;
const NOT_A_CONDITION =
  "find takes a condition, and no name of an index: write find({ city: 'Oslo', age: gte(18) }, { index: 'byCity' }), or find({}) for all records";

/** Query as `find` returns it. Only the caller's compiler knows the type that `select` and `include` give its records. */
export type Found<Q> = Q & PublicQuery<never, Fields, Fields>;

/** Implements the reads of a query. */
export class ScopedQuery<S extends Scope = Scope> implements RecordQuery<Fields> {
  static {
    conceal(this, 'Query: call toArray() for its records');
  }

  protected readonly query: Query;
  protected readonly selection: Selection<Target>;
  private readonly joiner: Joiner;

  /** Takes the arguments of `find`. */
  constructor(
    protected readonly context: Context,
    protected readonly scope: S,
    condition: unknown,
    options: unknown,
  ) {
    const { layout } = context;
    if (typeof condition === 'string') throw layout.error('invalid-argument', NOT_A_CONDITION);
    const selection = selectionOf<Target>(layout, condition, options);
    this.query = fittedQuery(context, selection);
    this.selection = { ...selection, query: this.query };
    this.joiner = new Joiner(context, scope, this.selection);
  }

  toJSON(): never {
    return refuseJson();
  }

  page(options?: object): Promise<RecordPage<Fields>> {
    return this.readJoined(options, PAGE_OPTIONS, async (view, join) => {
      const request = pageRequestOf(options);
      const page = await this.joiner.run(view, this.bare, (scope, plan) => readPage(scope, plan, request));
      return recordPageOf(page, await join(page.rows));
    });
  }

  /** Returns a page as `page` does, for a server that passes it on: each record as JSON, and with its version. */
  textPage(options: object, bytesMax: number, admitStep: Admit): Promise<RecordPage<RecordEntry<string>>> {
    return this.readJoined(options, PAGE_OPTIONS, async (view) => {
      const request = { ...pageRequestOf(options), bytesMax };
      const { joined, cursor, previous } = await this.joiner.run(view, this.query, (scope, plan) =>
        readServedPage(admittingScope(scope, admitStep), plan, this.selection, request),
      );
      const records = joined.map((each) => ({
        record: servedTextOf(this.selection, each),
        version: each.row.version,
        expiresAt: expiresAtOf(each.row.deadline),
      }));
      return { records, cursor, previous };
    });
  }

  first(options?: object): Promise<Fields | undefined> {
    return this.readJoined(options, ['reverse'], async (view, join) => {
      const reverse = flagOf(options, 'reverse');
      const row = await this.joiner.run(view, this.bare, (scope, plan) => readFirst(scope, plan, { reverse }));
      return row && (await join([row]))[0];
    });
  }

  count(options?: { readonly limit?: number | undefined }): Promise<number> {
    return this.boundedCount(options);
  }

  /** Counts as `count` does, for a server that must bound its memory. */
  boundedCount(options?: { readonly limit?: number | undefined }, admitStep?: Admit): Promise<number> {
    return this.readMatches(options, ['limit'], async (view, joiner) => {
      const limit = options?.limit ?? Infinity;
      if (limit !== Infinity) checkInteger(limit, 'limit', 1);
      return joiner.run(view, { ...this.unsorted, uses: [] }, (scope, plan) =>
        countMatches(admitStep ? admittingScope(scope, admitStep) : scope, plan, limit),
      );
    });
  }

  aggregate(options: object = {}): Promise<never[]> {
    return this.boundedAggregate(options);
  }

  /** Returns totals as `aggregate` does, for a server that must bound their memory. */
  boundedAggregate(
    options: object,
    admit?: (groupCount: number, bytes: number) => void,
    admitStep?: Admit,
  ): Promise<never[]> {
    return this.readMatches(options, AGGREGATE_OPTIONS, async (view, joiner) => {
      const aggregation = naming(this.context.layout.name, () => reportOf({ ...options }));
      checkStored(this.context.layout, this.selection.include, pathsOf(aggregation));
      const uses = pathsOf(aggregation);
      const query = { ...withoutSort(fittedQuery(this.context, this.selection, uses)), uses };
      return joiner.run(view, query, (scope, plan) =>
        totalsOf(admitStep ? admittingScope(scope, admitStep) : scope, plan, aggregation, admit),
      ) as Promise<never[]>;
    });
  }

  explain(options?: object): Promise<QueryPlan> {
    return this.readJoined(options, [], (view) => this.joiner.explain(view, this.bare));
  }

  entries(options?: object): AsyncIterable<RecordEntry<Fields>> {
    return this.iterate(this.query, options, recordEntryOf);
  }

  [Symbol.asyncIterator](): AsyncIterator<Fields> {
    return this.iterate(this.bare, undefined, (_row, record) => record);
  }

  /** Yields the stored rows of the records in batches, for an export that passes their JSON on. */
  async *rowBatches(): AsyncGenerator<Row[], void> {
    const { context, scope, joiner } = this;
    const { view, close } = await scope.run(() => joiner.open(beginSteps(context, undefined)));
    try {
      yield* this.batches(view, this.query, undefined, (step) => scope.run(step));
    } finally {
      close?.();
    }
  }

  toArray(options?: object): Promise<Fields[]> {
    return this.scope.run(async () => {
      const nextCall = beginSteps(this.context, options, ['reverse']);
      return this.joiner.query(nextCall, async (view, join) => {
        const records: Fields[] = [];
        for await (const rows of this.batches(view, this.bare, options, (step) => this.scope.run(step)))
          for (const record of await join(rows)) records.push(record);
        return records;
      });
    });
  }

  /** Reports whether the condition excludes no record. */
  selectsAll(): boolean {
    return selectsAll(this.query);
  }

  /** Query for the calls that return records without their versions. */
  protected get bare(): Query {
    return withoutVersions(this.query);
  }

  /** Query for the calls whose result has no order. */
  protected get unsorted(): Query {
    return withoutSort(this.query);
  }

  /** Selection for the calls that return no records. They read only the relations of `has`. */
  protected get matching(): Selection<Target> {
    return { ...this.selection, query: this.unsorted, include: [] };
  }

  /** Refuses a deletion of all records, unless the caller has said so. */
  protected refuseAll(options: object | undefined): void {
    if (this.selectsAll() && !flagOf(options, 'all'))
      throw this.context.layout.error(
        'invalid-argument',
        'the query selects all records; pass all: true to delete them',
      );
  }

  /** Checks the query of a bulk change. */
  protected checkBulk(): void {
    // The caller may expect that the change reaches the related records.
    if (this.selection.include.length > 0)
      throw this.context.layout.error(
        'invalid-argument',
        'a bulk change takes no include; change each collection by itself, in one transaction',
      );
  }

  private readJoined<T>(
    options: unknown,
    names: readonly string[],
    read: (view: RowView, join: Join) => Promise<T>,
  ): Promise<T> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, names);
      return this.joiner.query(() => call, read);
    });
  }

  /** Runs a call that returns no records. */
  private readMatches<T>(
    options: unknown,
    names: readonly string[],
    read: (view: RowView, joiner: Joiner) => Promise<T>,
  ): Promise<T> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, names);
      const joiner = new Joiner(this.context, this.scope, this.matching);
      return joiner.query(
        () => call,
        (view) => read(view, joiner),
      );
    });
  }

  private iterate<T>(
    query: Query,
    options: object | undefined,
    convert: (row: Row, record: Fields) => T,
  ): AsyncGenerator<T, void> {
    return endable((ending) => this.rows(query, options, convert, ending));
  }

  private async *rows<T>(
    query: Query,
    options: object | undefined,
    convert: (row: Row, record: Fields) => T,
    ending: Ending,
  ): AsyncGenerator<T, void> {
    const { context, scope, joiner } = this;
    const nextCall = beginSteps(context, options, ['reverse']);
    const { view, close } = await scope.run(() => joiner.open(() => ending.join(nextCall())));
    const run: Scope['run'] = (step) => scope.run(() => ending.race(step()));
    try {
      for await (const rows of this.batches(view, query, options, run)) {
        if (this.selection.include.length === 0) {
          for (const row of rows) yield convert(row, joiner.recordOf(row));
          continue;
        }
        for (let at = 0, width = rows.length; at < rows.length;) {
          const records = await run(() => joiner.joinLeading(view, rows.slice(at, at + width)));
          width = records.length;
          for (const record of records) yield convert(rows[at++] as Row, record);
        }
      }
    } finally {
      close?.();
    }
  }

  /** @param run runs each read */
  private async *batches(
    view: RowView,
    query: Query,
    options: object | undefined,
    run: Scope['run'],
  ): AsyncGenerator<Row[], void> {
    const { context } = this;
    const goal = { output: 'records', reverse: flagOf(options, 'reverse') } as const;
    const start = async (queryScope: QueryScope, plan: Plan): Promise<[Execution, number, Match[]]> => {
      const readsByKey = view.isWritable === true && plan.sources.some(({ index }) => index !== undefined);
      const wanted = Math.min(readsByKey ? TRANSACTION_BATCH : Infinity, context.pageRows);
      const execution = new Execution(queryScope, plan, goal);
      return [execution, wanted, await execution.next(wanted)];
    };
    const [execution, wanted, first] = await run(() => this.joiner.run(view, query, start));
    // The body of the loop may move a record to another branch or unique value, which the loop has yet to read.
    const met = view.isWritable === true ? new Set<string>() : undefined;
    for (let batch = first; ; batch = await run(() => execution.next(wanted))) {
      const rows: Row[] = [];
      for (const { row } of batch) {
        if (met?.has(packed(row.key)) !== true) rows.push(row);
        met?.add(packed(row.key));
      }
      yield rows;
      if (!execution.goesOn()) return;
    }
  }
}

function withoutSort(query: Query): Query {
  return { ...query, sort: [], unusedSort: query.sort };
}

export function recordPageOf({ cursor, previous }: FoundPage, records: Fields[]): RecordPage<Fields> {
  return previous === undefined ? { records, cursor } : { records, cursor, previous };
}

export function recordEntryOf(row: Row, record: Fields = recordOf(row)): RecordEntry<Fields> {
  return { record, version: row.version, expiresAt: expiresAtOf(row.deadline) };
}
