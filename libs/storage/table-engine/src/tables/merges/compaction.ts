import { successor } from '@synod/runtime';
import { ALL_KEYS, copyKey, NONE, type Span } from '../record';
import { Run } from '../run';
import { RunWriter, type TableForm, type WriterContext } from '../run-writer';
import type { Table } from '../table';

/** Amount of new data, in tables, after which a compaction commits its progress, and frees the tables that it has read. */
export const TABLES_PER_COMMIT = 4;

/** Work that replaces some runs of the store. */
export interface Merge {
  readonly writers: readonly RunWriter[];
  holds(run: Run): boolean;
  run(): Promise<void>;
}

/**
 * Merge of neighbouring runs into one. It commits as it goes: the new run takes the keys below some key, and the old runs keep the rest. So
 * it needs spare disk space only for a few tables, and a restart loses little work.
 */
export class Compaction implements Merge {
  private readonly writer: RunWriter;
  /** Runs that stand for the inputs in the store. During a commit, they include those of the next version. */
  private held: readonly Run[];
  /** Value of the writer's `writtenBytes` at the last commit. */
  private committedBytes = 0;

  /**
   * @param inputs runs to merge, newest first
   * @param mayGoOn reports whether the rest of the inputs should still be merged
   */
  constructor(
    private readonly context: WriterContext,
    private readonly inputs: readonly Run[],
    private readonly form: TableForm,
    private readonly mayGoOn: (rest: readonly Run[]) => Promise<boolean>,
  ) {
    const { runs } = context.folder;
    this.writer = new RunWriter(context, runs.slice(runs.indexOf(inputs.at(-1) as Run) + 1), form);
    this.held = inputs;
  }

  get writers(): readonly RunWriter[] {
    return [this.writer];
  }

  holds(run: Run): boolean {
    return this.held.includes(run);
  }

  async run(): Promise<void> {
    let { start } = ALL_KEYS;
    for (const { table, owner } of this.keepableTables()) {
      const { firstKey } = table.summary;
      if (firstKey.compare(start) < 0) continue;
      await this.context.pause();
      const own = { start: firstKey, end: successor(table.lastKey) };
      if (this.inputs.some((run) => run !== owner && run.cursor(own).at !== NONE)) continue;
      // No other run has a key between the table's keys, as with keys that are written in order. The table needs no copy.
      if (!(await this.merge({ start, end: firstKey }))) return;
      await this.writer.keep(table);
      start = own.end;
      if (!(await this.progress(start))) return;
    }
    if (await this.merge({ start })) await this.commit([]);
  }

  /** Returns the input tables that a merge would not improve: large ones without removals, in the wanted form. They are sorted by their first key. */
  private keepableTables(): { readonly table: Table; readonly owner: Run }[] {
    const isKeepable = ({ file, recordBytes, summary }: Table, { from }: Run): boolean =>
      (file.isCompressed || this.form === 'plain') &&
      2 * recordBytes >= this.context.sizes.tableBytes &&
      summary.removalCount === 0 &&
      summary.firstKey.compare(from) >= 0;
    return this.inputs
      .flatMap((owner) => owner.tables.filter((table) => isKeepable(table, owner)).map((table) => ({ table, owner })))
      .sort((a, b) => a.table.summary.firstKey.compare(b.table.summary.firstKey));
  }

  /** Merges the records of a span. Returns false if the compaction ends early. */
  private async merge(span: Span): Promise<boolean> {
    for (const cursor = this.writer.cursorOver(this.inputs, span); cursor.at !== NONE;) {
      await this.writer.copy(cursor);
      if (cursor.at !== NONE && !(await this.progress(copyKey(cursor.bytes, cursor.at)))) return false;
    }
    return true;
  }

  /** Commits the keys below `from`, if enough is written. Returns false if the compaction ends there. */
  private async progress(from: Uint8Array): Promise<boolean> {
    if (this.writer.writtenBytes - this.committedBytes < TABLES_PER_COMMIT * this.context.sizes.tableBytes) return true;
    const rest = this.inputs.map((run) => run.restFrom(from));
    const goesOn = await this.mayGoOn(rest);
    await this.commit(rest);
    // The next tables take the space of the replaced ones.
    await this.context.folder.settle();
    return goesOn;
  }

  /** Replaces the held runs by the new run and by the unmerged `rest` of the inputs. */
  private async commit(rest: readonly Run[]): Promise<void> {
    const replaced = this.held;
    const next = [new Run(await this.writer.finish()), ...rest].filter(({ tables }) => tables.length > 0);
    this.held = [...replaced, ...next];
    await this.context.folder.commit((runs) =>
      runs.toSpliced(runs.indexOf(replaced[0] as Run), replaced.length, ...next),
    );
    this.held = next;
    this.committedBytes = this.writer.writtenBytes;
  }
}
