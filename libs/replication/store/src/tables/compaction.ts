import { successor } from '@synod/runtime';
import { MergingCursor } from './merging-cursor';
import { ALL_KEYS, copyKey, NONE, type Span } from './record';
import { Run } from './run';
import { RunWriter, type WriterContext } from './run-writer';
import type { Table } from './table';

/** Number of new tables after which a compaction commits its progress, and frees the tables that it has read. */
const TABLES_PER_COMMIT = 4;

/**
 * Merge of neighbouring runs into one. It commits as it goes: the new run takes the keys below some key, and the old runs keep the rest. So
 * it needs spare disk space only for a few tables, and a restart loses little work.
 */
export class Compaction {
  private readonly writer: RunWriter;
  /** Runs that stand for the inputs in the store. During a commit, they include those of the next version. */
  private held: readonly Run[];
  private uncommittedTables = 0;

  /** @param inputs runs to merge, newest first */
  constructor(
    private readonly context: WriterContext,
    private readonly inputs: readonly Run[],
  ) {
    const { runs } = context.folder;
    this.writer = new RunWriter(context, runs.slice(runs.indexOf(inputs.at(-1) as Run) + 1));
    this.held = inputs;
  }

  holds(run: Run): boolean {
    return this.held.includes(run);
  }

  async run(): Promise<void> {
    try {
      let { start } = ALL_KEYS;
      for (const { table, owner } of this.keepableTables()) {
        const { firstKey } = table.summary;
        if (firstKey.compare(start) < 0) continue;
        await this.context.pause();
        const own = { start: firstKey, end: successor(table.lastKey) };
        if (this.inputs.some((run) => run !== owner && run.cursor(own).at !== NONE)) continue;
        // No other run has a key between the table's keys, as with keys that are written in order. The table needs no copy.
        await this.merge({ start, end: firstKey });
        await this.writer.keep(table);
        start = own.end;
      }
      await this.merge({ start });
      await this.commit([]);
    } finally {
      await this.writer.settle();
    }
  }

  /** Returns the input tables that a merge would not improve: large ones without removals. They are sorted by their first key. */
  private keepableTables(): { readonly table: Table; readonly owner: Run }[] {
    const isKeepable = ({ entry, summary }: Table, { from }: Run): boolean =>
      2 * entry.dataBytes >= this.context.sizes.tableBytes &&
      summary.removalCount === 0 &&
      summary.firstKey.compare(from) >= 0;
    return this.inputs
      .flatMap((owner) => owner.tables.filter((table) => isKeepable(table, owner)).map((table) => ({ table, owner })))
      .sort((a, b) => a.table.summary.firstKey.compare(b.table.summary.firstKey));
  }

  private async merge(span: Span): Promise<void> {
    const cursors = this.inputs.map((run) => run.cursor(span));
    for (const cursor = new MergingCursor(cursors, span); cursor.at !== NONE;) {
      await this.writer.copy(cursor);
      if (cursor.at === NONE || ++this.uncommittedTables < TABLES_PER_COMMIT) continue;
      const from = copyKey(cursor.bytes, cursor.at);
      await this.commit(this.inputs.map((run) => run.restFrom(from)));
    }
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
    this.uncommittedTables = 0;
  }
}
