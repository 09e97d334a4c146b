import type { Row } from '@synod/messages';
import {
  checkSameIndex,
  type Definition,
  type Fields,
  type Filter,
  filterOf,
  recordOf,
  type RowView,
  select,
  type Selection,
} from '@synod/records';
import type { RecordEntry, RecordPage, RecordQuery } from '../api/collections';
import { checkInteger } from '../arguments';
import { endable, type Ending } from '../iteration';
import { expiresAtOf } from '../store/values';
import { type Context, warnOnce } from './context';
import { begin, beginSteps, PAGE_OPTIONS, flagOf, pageRequestOf } from './options';
import type { Scope } from './scope';

/** Implements the reads of a query. */
export class ScopedQuery implements RecordQuery<Fields> {
  protected readonly filter: Filter;

  constructor(
    protected readonly context: Context,
    private readonly scope: Scope,
    private readonly index: string,
    where: unknown,
  ) {
    if (typeof index !== 'string')
      throw context.layout.error(
        'invalid-argument',
        'find takes the name of an index, or "key", and then the condition',
      );
    this.filter = filterOf(context.layout, where);
  }

  page(options?: object): Promise<RecordPage<Fields>> {
    return this.read(options, PAGE_OPTIONS, async (view) => {
      const { rows, cursor } = await this.context.reader.page(view, this.plan, pageRequestOf(options));
      return { records: rows.map(recordOf), cursor };
    });
  }

  async first(options?: object): Promise<Fields | undefined> {
    begin(this.context, options, ['reverse']);
    this.refuseEmpty();
    return (await this.page({ ...options, limit: 1 })).records[0];
  }

  count(options?: { readonly limit?: number | undefined }): Promise<number> {
    const { reader } = this.context;
    return this.read(options, ['limit'], async (view) => {
      const limit = options?.limit ?? Infinity;
      if (limit !== Infinity) checkInteger(limit, 'limit', 1);
      return reader.count(view, this.plan(await reader.definition(view)), limit);
    });
  }

  entries(options?: object): AsyncIterable<RecordEntry<Fields>> {
    return this.iterate(options, recordEntryOf);
  }

  [Symbol.asyncIterator](): AsyncIterator<Fields> {
    return this.iterate(undefined, recordOf);
  }

  toArray(options?: object): Promise<Fields[]> {
    return this.scope.run(async () => {
      const records = [];
      for await (const record of this.iterate(options, recordOf)) records.push(record);
      return records;
    });
  }

  /** Returns the rows of the query under a definition. */
  protected readonly plan = (definition: Definition): Selection => {
    const { layout, declared } = this.context;
    const selection = select(layout, definition, this.index, this.filter);
    if (this.filter.emptyField !== undefined) warnOnce(this.context, emptyText(this.filter.emptyField));
    // Another process may have dropped the index, and given its name to a different one.
    const expected = declared.indexes.find(({ name }) => name === this.index);
    if (selection.index && expected) checkSameIndex(layout.name, selection.index, expected);
    return selection;
  };

  /** Refuses the condition `{}`, which mostly comes from the body of a request. */
  protected refuseEmpty(): void {
    const { emptyField } = this.filter;
    if (emptyField !== undefined) throw this.context.layout.error('invalid-argument', emptyText(emptyField));
  }

  private read<T>(options: unknown, names: readonly string[], read: (view: RowView) => Promise<T>): Promise<T> {
    return this.scope.run(async () => {
      const call = begin(this.context, options, names);
      const { view, close } = await this.scope.open(() => call);
      return read(view).finally(close);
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
    const { reader, pageRows: limit } = context;
    const nextCall = beginSteps(context, options, ['reverse']);
    const { view, close } = await scope.run(() => scope.open(() => ending.join(nextCall())));
    try {
      const selection = await scope.run(async () => this.plan(await ending.race(reader.definition(view))));
      const batches = reader.records(view, selection, { limit, reverse: flagOf(options, 'reverse') });
      for (;;) {
        const batch = await scope.run(() => ending.race(batches.next()));
        if (batch.done === true) return;
        for (const row of batch.value) yield convert(row);
      }
    } finally {
      close?.();
    }
  }
}

function emptyText(field: string): string {
  return `the field ${JSON.stringify(field)} is {}, which matches every value; leave it out, or look up a value with findOne`;
}

export function recordEntryOf(row: Row): RecordEntry<Fields> {
  return { record: recordOf(row), version: row.version, expiresAt: expiresAtOf(row.deadline) };
}
