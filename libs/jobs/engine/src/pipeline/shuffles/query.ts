// A query is a shuffle with one reduce task. The key of a pair is the index of a table, and its value is a message of sql/tables/messages.ts.
import type { Groups } from '@synod/kernel';
import type { Attempt } from '../../attempt/attempt';
import { badInput } from '../../attempt/failure';
import type { FileRange } from '../../attempt/orders';
import { withFolders } from '../../input/folder-columns';
import { type SqlStep, type Step, stepError } from '../plan/steps';
import { type EmitText, NO_SUBJECT, type Reduction, type Sender, type Shuffle } from './shuffle';
import { runQuery } from '../../sql/query';
import type { ResultColumn } from '../../sql/results/result-columns';
import { folded, identifier } from '../../sql/sql-text';
import { fileMessage, headerMessage, type PreparedRow, prepareRow, RowSender } from '../../sql/tables/messages';
import { inspectFile } from '../../sql/tables/passed-file';
import type { TableSpec } from '../../sql/tables/table';

/** Value by which `synod sql` asks for the numbers in CSV files and in the names of folders. Its name has a dot, so it is no parameter. */
const CSV_NUMBERS = 'synod.csvNumbers';
/** Steps that pass on some of their rows unchanged. */
const KEEP_COLUMNS: readonly Step['kind'][] = ['filter', 'top', 'distinct'];
/** Steps whose rows all come unchanged from one of their inputs. */
const KEEP_ROWS: readonly Step['kind'][] = [...KEEP_COLUMNS, 'union'];

/** @param steps all steps of the pipeline */
export function queryShuffle(step: SqlStep, steps: readonly Step[]): Shuffle {
  const names = step.tables.map((name) => folded(identifier(name)));
  const twice = step.tables.find((_, at) => names.indexOf(names[at]!) !== at);
  if (twice !== undefined) throw badInput(`two tables of a query are named ${twice}, because SQL ignores the case`);
  const writes = steps.filter((each) => each.kind === 'write' && 'collection' in each.place);
  return new QueryShuffle(
    step,
    writes.some((write) => getsRowsOf(write, step)),
  );
}

/** Reports whether rows of a source reach a step unchanged. */
function getsRowsOf({ from }: Step, source: Step): boolean {
  return from.some((each) => each === source || (KEEP_ROWS.includes(each.kind) && getsRowsOf(each, source)));
}

class QueryShuffle implements Shuffle {
  /** Messages for the files of the split that DuckDB will read, and for the headers of CSV. */
  private readonly passed: string[] = [];
  /** Test for the columns whose texts may be numbers. */
  private isCell: ((name: string) => boolean) | undefined;

  constructor(
    private readonly step: SqlStep,
    private readonly writesRecords: boolean,
  ) {}

  private get detectsNumbers(): boolean {
    return this.step.values[CSV_NUMBERS] === true;
  }

  async splitPairs(side: number, read: Step, attempt: Attempt): Promise<[string, string][] | undefined> {
    const { split, settings: reading } = attempt;
    // In a union, the types of a file would clash with those of the other rows.
    if (split?.kind !== 'files' || read.kind !== 'read' || read !== this.step.from[side]) return undefined;
    const rest: FileRange[] = [];
    let hasOnlyCells = true;
    for (const range of split.ranges) {
      const file = await inspectFile(attempt.fileSystem, split.folder, range, { reading, declared: read.types });
      if (file === 'rows') hasOnlyCells = false;
      else if (file !== 'passed')
        this.passed.push('header' in file ? headerMessage(file.header.filter(Boolean)) : fileMessage(file));
      if (file === 'rows' || (file !== 'passed' && 'header' in file)) rest.push(range);
      else attempt.counters['map-input-batches']++;
      attempt.progress.report();
    }
    if (rest.length === 0) return this.passed.map((message) => [String(side), message]);
    if (this.detectsNumbers) {
      const paths = rest.map(({ document }) => Buffer.concat([split.folder, document]));
      const folders = new Set(paths.flatMap((path) => withFolders(reading, path).folders.map(([name]) => name)));
      this.isCell = (name) => hasOnlyCells || folders.has(name);
    }
    // The end of a Parquet file may share a split with other files. Its rows must not arrive a second time.
    Object.assign(split, { ranges: rest });
    return undefined;
  }

  sender(side: number, emit: EmitText): Sender<PreparedRow> {
    const send = (message: string): void => emit(String(side), message);
    const rows = new RowSender(send, this.isCell);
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
    const tables = names.map((name, side) => ({
      name,
      detectsNumbers: this.detectsNumbers,
      ...columnsOf(from[side]!),
    }));
    const { scratchPrefix, settings, progress, fileSystem } = attempt;
    const options = { folder: `${scratchPrefix}.sql`, limits: settings.limits, progress, fileSystem };
    const announce = (columns: readonly ResultColumn[]): void => {
      reduction.announce?.(columns.map(({ name, type }) => ({ name, type })));
      if (this.step.startsWithHeader) produce(NO_SUBJECT, (take) => take(columns.map(({ name }) => name)));
    };
    const query = { text, values, tables, writesRecords: this.writesRecords, announce };
    for await (const rows of runQuery(query, messagesIn(groups), options))
      produce(NO_SUBJECT, (take) => rows.forEach((row) => take(row)));
  }
}

/** Returns what a `read` says about the columns of a step's rows. */
function columnsOf(step: Step): Omit<TableSpec, 'name'> {
  if (KEEP_COLUMNS.includes(step.kind)) return columnsOf(step.from[0]!);
  if (step.kind !== 'read') return {};
  const { columns, optionalColumns = [] } = step.reading;
  return { declared: step.types, columns: columns && [...new Set([...columns, ...optionalColumns])] };
}

function* messagesIn(groups: Groups): Generator<[table: number, message: Buffer]> {
  while (groups.nextKey()) {
    const table = Number(groups.keyText);
    for (const message of groups.values()) yield [table, message];
  }
}
