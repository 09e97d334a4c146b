import type { Row } from '@synod/messages';
import {
  AGGREGATE_OPTIONS,
  aggregationOf,
  countMatches,
  Execution,
  explainQuery,
  type Fields,
  type FoundPage,
  jsonOf,
  type Match,
  namedQueryOf,
  naming,
  packed,
  type Plan,
  planOf,
  type Query,
  queryOf,
  type QueryScope,
  readFirst,
  readPage,
  recordOf,
  type RowView,
  sortsInMemory,
  totalsOf,
} from '@synod/records';
import type { QueryPlan } from '../api/queries';
import type { RecordEntry, RecordPage, RecordQuery } from '../api/collections';
import { checkInteger } from '../arguments';
import { endable, type Ending } from '../iteration';
import { expiresAtOf } from '../store/values';
import { checkedPlan, type Context, warnOnce } from './context';
import { begin, beginSteps, PAGE_OPTIONS, flagOf, pageRequestOf } from './options';
import type { Scope } from './scope';

/** Number of records that a loop in a writing transaction reads ahead. Each is a possible conflict. */
const TRANSACTION_BATCH = 128;
/** Longest page of text that is sorted in memory. The sort holds a whole page of records, whatever their size. */
const SORTED_TEXTS_MAX = 100;

/** Implements the reads of a query. */
export class ScopedQuery implements RecordQuery<Fields> {
  protected readonly query: Query;

  /** Takes the arguments of `find` in either form. */
  constructor(
    protected readonly context: Context,
    private readonly scope: Scope,
    first: unknown,
    second: unknown,
  ) {
    const { layout } = context;
    this.query = typeof first === 'string' ? namedQueryOf(layout, first, second) : queryOf(layout, first, second);
  }

  page(options?: object): Promise<RecordPage<Fields>> {
    return this.read(options, PAGE_OPTIONS, async (view) => {
      const request = pageRequestOf(options);
      return recordPageOf(
        await runQuery(this.context, view, this.query, (scope, plan) => readPage(scope, plan, request)),
      );
    });
  }

  /** Returns a page as `page` does, for a server that passes it on: each record as its stored JSON, and with its version. */
  textPage(
    options: object,
    bytesMax: number,
    admitStep?: QueryScope['admitStep'],
  ): Promise<RecordPage<RecordEntry<string>>> {
    return this.read(options, PAGE_OPTIONS, async (view) => {
      const request = { ...pageRequestOf(options), bytesMax };
      const { rows, cursor, previous } = await runQuery(this.context, view, this.query, (scope, plan) =>
        readPage(
          { ...scope, admitStep },
          plan,
          sortsInMemory(plan) ? { ...request, limit: Math.min(request.limit, SORTED_TEXTS_MAX) } : request,
        ),
      );
      const records = rows.map((row) => ({
        record: jsonOf(row),
        version: row.version,
        expiresAt: expiresAtOf(row.deadline),
      }));
      return { records, cursor, previous };
    });
  }

  first(options?: object): Promise<Fields | undefined> {
    return this.read(options, ['reverse'], async (view) => {
      this.refuseEmpty();
      const reverse = flagOf(options, 'reverse');
      const row = await runQuery(this.context, view, this.query, (scope, plan) => readFirst(scope, plan, { reverse }));
      return row && recordOf(row);
    });
  }

  count(options?: { readonly limit?: number | undefined }): Promise<number> {
    return this.read(options, ['limit'], async (view) => {
      const limit = options?.limit ?? Infinity;
      if (limit !== Infinity) checkInteger(limit, 'limit', 1);
      return runQuery(this.context, view, this.unsorted, (scope, plan) => countMatches(scope, plan, limit));
    });
  }

  aggregate(options: object = {}): Promise<never[]> {
    return this.boundedAggregate(options);
  }

  /** Returns totals as `aggregate` does, for a server that must bound their memory. */
  boundedAggregate(
    options: object,
    admit?: (groupCount: number, bytes: number) => void,
    admitStep?: QueryScope['admitStep'],
  ): Promise<never[]> {
    return this.read(options, AGGREGATE_OPTIONS, async (view) => {
      const aggregation = naming(this.context.layout.name, () => aggregationOf({ ...options }));
      return runQuery(this.context, view, this.unsorted, (scope, plan) =>
        totalsOf(admitStep ? { ...scope, admitStep } : scope, plan, aggregation, admit),
      ) as Promise<never[]>;
    });
  }

  explain(options?: object): Promise<QueryPlan> {
    const { layout, reader } = this.context;
    return this.read(options, [], async (view) =>
      explainQuery(view, layout, planOf(layout, await reader.definition(view), this.query)),
    );
  }

  entries(options?: object): AsyncIterable<RecordEntry<Fields>> {
    return this.iterate(options, recordEntryOf);
  }

  [Symbol.asyncIterator](): AsyncIterator<Fields> {
    return this.iterate(undefined, recordOf);
  }

  toArray(options?: object): Promise<Fields[]> {
    return this.scope.run(async () => {
      const nextCall = beginSteps(this.context, options, ['reverse']);
      return this.scope.query(nextCall, async (view) => {
        const records: Fields[] = [];
        for await (const rows of this.batches(view, options, (step) => this.scope.run(step)))
          for (const row of rows) records.push(recordOf(row));
        return records;
      });
    });
  }

  /** Query for the calls whose result has no order. */
  protected get unsorted(): Query {
    return { ...this.query, sort: [], unusedSort: this.query.sort };
  }

  /** Refuses the condition `{}`, which mostly comes from the body of a request. */
  protected refuseEmpty(): void {
    const emptyField = this.query.named?.emptyField;
    if (emptyField !== undefined) throw this.context.layout.error('invalid-argument', emptyText(emptyField));
  }

  private read<T>(options: unknown, names: readonly string[], read: (view: RowView) => Promise<T>): Promise<T> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, names);
      return this.scope.query(() => call, read);
    });
  }

  private iterate<T>(options: object | undefined, convert: (row: Row) => T): AsyncGenerator<T, void> {
    return endable((ending) => this.rows(options, convert, ending));
  }

  private async *rows<T>(
    options: object | undefined,
    convert: (row: Row) => T,
    ending: Ending,
  ): AsyncGenerator<T, void> {
    const { context, scope } = this;
    const nextCall = beginSteps(context, options, ['reverse']);
    const { view, close } = await scope.run(() => scope.open(() => ending.join(nextCall())));
    try {
      for await (const rows of this.batches(view, options, (step) => scope.run(() => ending.race(step()))))
        for (const row of rows) yield convert(row);
    } finally {
      close?.();
    }
  }

  /** @param run runs each read */
  private async *batches(view: RowView, options: object | undefined, run: Scope['run']): AsyncGenerator<Row[], void> {
    const { context } = this;
    const goal = { output: 'records', reverse: flagOf(options, 'reverse') } as const;
    const start = async (queryScope: QueryScope, plan: Plan): Promise<[Execution, number, Match[]]> => {
      const readsByKey = view.isWritable === true && plan.sources.some(({ index }) => index !== undefined);
      const wanted = Math.min(readsByKey ? TRANSACTION_BATCH : Infinity, context.pageRows);
      const execution = new Execution(queryScope, plan, goal);
      return [execution, wanted, await execution.next(wanted)];
    };
    const [execution, wanted, first] = await run(() => runQuery(context, view, this.query, start));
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

/** Plans a query, and calls `work` as `CollectionReader.run` does. */
export function runQuery<T>(
  context: Context,
  view: RowView,
  query: Query,
  work: (scope: QueryScope, plan: Plan) => Promise<T>,
): Promise<T> {
  const emptyField = query.named?.emptyField;
  if (emptyField !== undefined) warnOnce(context, emptyText(emptyField));
  return context.reader.run(view, query, (scope, plan) => work(scope, checkedPlan(context, plan)));
}

export function recordPageOf({ rows, cursor, previous }: FoundPage): RecordPage<Fields> {
  const records = rows.map(recordOf);
  return previous === undefined ? { records, cursor } : { records, cursor, previous };
}

function emptyText(field: string): string {
  return `the field ${JSON.stringify(field)} is {}, which matches every value; leave it out, or look up a value with findOne`;
}

export function recordEntryOf(row: Row): RecordEntry<Fields> {
  return { record: recordOf(row), version: row.version, expiresAt: expiresAtOf(row.deadline) };
}
