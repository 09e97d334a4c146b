import { successor } from '@synod/runtime';
import { type Bounds, NONE } from '../record';
import { Run } from '../run';
import { RunWriter, type WriterContext } from '../run-writer';
import type { Merge } from './compaction';

/**
 * Merge of one key range through the oldest runs. The oldest run gets the live records, and the range disappears from the others. Tables
 * that reach beyond the range are written again without it. There is one commit, so the policy bounds the size of the range.
 */
export class RangeMerge implements Merge {
  /**
   * @param inputs neighbouring runs, newest first. No older run may have a key of the range.
   * @param records what becomes of the records in the range
   */
  constructor(
    private readonly context: WriterContext,
    private readonly inputs: readonly Run[],
    private readonly bounds: Bounds,
    private readonly records: 'merged' | 'dropped',
  ) {}

  readonly writers: RunWriter[] = [];

  holds(run: Run): boolean {
    return this.inputs.includes(run);
  }

  async run(): Promise<void> {
    const { inputs, bounds } = this;
    const replacements = new Map<Run, Run>();
    for (const run of inputs) {
      const isTarget = this.records === 'merged' && run === inputs.at(-1);
      if (isTarget || run.cursor(bounds).at !== NONE)
        replacements.set(run, await this.rewrite(run, isTarget ? inputs : []));
    }
    if (replacements.size > 0)
      await this.context.folder.commit((runs) => runs.map((run) => replacements.get(run) ?? run));
  }

  /** Returns a run in which the records of `sources` replace its own, within the range. */
  private async rewrite(run: Run, sources: readonly Run[]): Promise<Run> {
    const { bounds, context } = this;
    const { runs } = context.folder;
    // Plain copies of compressed tables would take more space than the merge frees.
    const isCompressed = [run, ...sources].some((each) => each.within(bounds).hasCompressedTables);
    const writer = new RunWriter(context, runs.slice(runs.indexOf(run) + 1), isCompressed ? 'compressed' : 'plain');
    this.writers.push(writer);
    const copy = async (from: readonly Run[], span: Bounds): Promise<void> => {
      const cursor = writer.cursorOver(from, span);
      while (cursor.at !== NONE) await writer.copy(cursor);
    };
    const { low, high: overlapEnd } = run.overlap(bounds);
    // `from` hides the start of the first table, and would hide new tables before it too.
    const high = run.from.length > 0 ? Math.max(1, overlapEnd) : overlapEnd;
    const [first, last] = high > low ? [run.tables[low], run.tables[high - 1]] : [];
    if (first !== undefined) await copy([run], { start: first.summary.firstKey, end: bounds.start });
    // A table that spanned the hole would be written again by the next merge on either side.
    await (sources.length === 0 ? writer.finish() : copy(sources, bounds));
    if (last !== undefined) await copy([run], { start: bounds.end, end: successor(last.lastKey) });
    const tables = run.tables.slice(0, low).concat(await writer.finish(), run.tables.slice(high));
    return new Run(tables, low === 0 ? undefined : run.from, run.reads);
  }
}
