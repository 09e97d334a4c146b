// A query is a shuffle with one reduce task. The key of a pair is the index of a table, and its value is a message of sql/tables/messages.ts.
import type { Groups } from '@synod/kernel';
import type { Attempt } from '../../attempt/attempt';
import { badInput } from '../../attempt/failure';
import type { FileRange } from '../../attempt/orders';
import { NOTES_KEY } from '../notes/note-transport';
import { originsOf, textsOf } from '../notes/origins';
import { keepsRows } from '../plan/known-columns';
import { type SqlStep, type Step, stepError } from '../plan/steps';
import { type EmitText, NO_SUBJECT, type Reduction, type Sender, type Shuffle } from './shuffle';
import { runQuery } from '../../sql/query';
import type { ResultColumn } from '../../sql/results/result-columns';
import { folded, identifier } from '../../sql/sql-text';
import { fileMessage, type PreparedRow, prepareRow, RowSender } from '../../sql/tables/messages';
import { inspectFile } from '../../sql/parquet/passed-file';
import type { Note } from '../../sql/sources/source-notes';

/** Link between a query and the notes about its sources. */
export interface QueryNotes {
  /** Reports in a map task whether the note about the input has all values of the current row. */
  readonly isNoted?: () => boolean;
  /** Passes a note about the result on to later queries. */
  readonly writeNote?: (note: string) => void;
}

/** @param steps all steps of the pipeline */
export function queryShuffle(step: SqlStep, steps: readonly Step[], notes: QueryNotes = {}): Shuffle {
  const names = step.tables.map((name) => folded(identifier(name)));
  const twice = step.tables.find((_, at) => names.indexOf(names[at]!) !== at);
  if (twice !== undefined) throw badInput(`two tables of a query are named ${twice}, because SQL ignores the case`);
  const writes = steps.filter((each) => each.kind === 'write' && 'collection' in each.place);
  return new QueryShuffle(
    step,
    writes.some((write) => getsRowsOf(write, step)),
    notes,
  );
}

/** Reports whether rows of a source reach a step unchanged. */
function getsRowsOf({ from }: Step, source: Step): boolean {
  return from.some((each) => each === source || (keepsRows(each) && getsRowsOf(each, source)));
}

class QueryShuffle implements Shuffle {
  /** Messages for the files of the split that DuckDB will read. */
  private readonly passed: string[] = [];

  constructor(
    private readonly step: SqlStep,
    private readonly writesRecords: boolean,
    private readonly notes: QueryNotes,
  ) {}

  async splitPairs(side: number, read: Step, attempt: Attempt): Promise<[string, string][] | undefined> {
    const { split, settings: reading } = attempt;
    // In a union, the types of a file would clash with those of the other rows.
    if (split?.kind !== 'files' || read.kind !== 'read' || read !== this.step.from[side]) return undefined;
    const rest: FileRange[] = [];
    for (const range of split.ranges) {
      const file = await inspectFile(attempt.fileSystem, split.folder, range, { reading, declared: read.types });
      if (typeof file === 'object') this.passed.push(fileMessage(file));
      if (file === 'rows') rest.push(range);
      else attempt.counters['map-input-batches']++;
      attempt.progress.report();
    }
    if (rest.length === 0 && split.ranges.length > 0) return this.passed.map((message) => [String(side), message]);
    // The end of a Parquet file may share a split with other files. Its rows must not arrive a second time.
    Object.assign(split, { ranges: rest });
    return undefined;
  }

  sender(side: number, emit: EmitText): Sender<PreparedRow> {
    const send = (message: string): void => emit(String(side), message);
    const rows = new RowSender(send, textsOf(this.step.from[side]!), this.notes.isNoted);
    return {
      prepare: (row) => {
        try {
          return prepareRow(row);
        } catch (error) {
          throw stepError(this.step, (error as Error).message);
        }
      },
      add: (row) => rows.add(row),
      flush: () => {
        this.passed.splice(0).forEach(send);
        rows.flush();
      },
    };
  }

  async reduce(reduction: Reduction): Promise<void> {
    const { groups, attempt, produce } = reduction;
    const { query: text, values, tables: names, from } = this.step;
    const tables = names.map((name, side) => ({ name, origins: originsOf(from[side]!) }));
    const { scratchPrefix, settings, progress, fileSystem } = attempt;
    const options = { folder: `${scratchPrefix}.sql`, limits: settings.limits, progress, fileSystem };
    const announce = (columns: readonly ResultColumn[]): void => {
      reduction.announce?.(columns.map(({ sqlType: _, ...column }) => column));
      const schema = columns.map(({ name, sqlType }) => [name, sqlType ?? null] as const);
      this.notes.writeNote?.(JSON.stringify({ step: this.step.id, schemas: [['', schema]] } satisfies Note));
      if (this.step.startsWithHeader) produce(NO_SUBJECT, (take) => take(columns.map(({ name }) => name)));
    };
    const query = { text, values, tables, writesRecords: this.writesRecords, announce };
    for await (const rows of runQuery(query, messagesIn(groups), options))
      produce(NO_SUBJECT, (take) => rows.forEach((row) => take(row)));
  }
}

function* messagesIn(groups: Groups): Generator<[table: number, message: Buffer] | Note> {
  while (groups.nextKey()) {
    const key = groups.keyText;
    for (const message of groups.values())
      yield key === NOTES_KEY ? (JSON.parse(message.toString()) as Note) : [Number(key), message];
  }
}
