import { badInput } from '../../attempt/failure';
import type { Database } from '../database';
import type { Sources } from '../sources/source-notes';
import { isDescribed, type Origin, rowColumns } from '../sources/table-types';
import { type View, viewOf } from './branch';
import { OF_CELLS, typeOf } from './column-types';
import { KIND } from './kinds';
import { TAG } from './messages';
import { parquetBranches } from '../parquet/parquet-branches';
import type { PassedFile } from '../parquet/passed-file';
import { RowBranch } from './row-branch';
import { FIELDS_MAX, type PackedShape, Shape } from './shape';

/** Table of a query, as the pipeline declares it. */
export interface TableSpec {
  readonly name: string;
  readonly origins: readonly Origin[];
}

/** Table in the query's task. It collects the messages of the map tasks, and then becomes a view. */
export class Table {
  readonly files: PassedFile[] = [];
  private readonly rows: RowBranch;
  private readonly values = new Shape();

  constructor(
    private readonly database: Database,
    private readonly index: number,
    readonly spec: TableSpec,
    private readonly sources: Sources,
  ) {
    this.rows = new RowBranch(database, `rows${index}`);
  }

  /** True if the table may have columns that nothing names, because it has no rows. */
  get lacksColumns(): boolean {
    const { rows, files, spec, sources } = this;
    return rows.isEmpty && files.length === 0 && !spec.origins.every((it) => isDescribed(it, sources.of(it.step)));
  }

  /** Returns the kinds of the values in the rows that have arrived, and of the bigints that the pipeline declares. */
  shape(): Shape {
    const shape = new Shape().merge(this.values.pack());
    for (const [name, type] of this.spec.origins.flatMap(({ declared }) => Object.entries(declared)))
      if (type.startsWith('bigint')) shape.note({ [name]: 0n }, 'plain');
    return shape;
  }

  receive(message: Buffer): void {
    const tag = message.toString('latin1', 0, 1);
    if (tag === TAG.lines) this.rows.append(message.subarray(1));
    else if (tag === TAG.shape) this.values.merge(JSON.parse(message.toString('utf8', 1)) as PackedShape);
    else this.files.push(JSON.parse(message.toString('utf8', 1)) as PassedFile);
  }

  async load(): Promise<View> {
    const { rows, sources, values } = this;
    const { name, origins } = this.spec;
    // DuckDB reads files only for a table that comes straight from one `read`.
    const [{ step, declared }] = origins as [Origin];
    const { cells } = sources.of(step);
    const files = this.files.sort((a, b) => (a.path < b.path ? -1 : 1));
    for (const [column, value] of files.flatMap(({ constants }) => constants))
      if (value !== null) cells.field(column).noteCell(value);
    const folderType = (column: string) => typeOf(cells.field(column), column, OF_CELLS);
    const branches = await parquetBranches(this.database, `files${this.index}`, files, { declared, folderType });
    if (!rows.isEmpty || files.length === 0) {
      const columns = rowColumns(origins, sources, rows.isEmpty ? undefined : values);
      if (values.kinds & KIND.wide || columns.length > FIELDS_MAX)
        throw badInput(`the table ${name} has more than ${FIELDS_MAX} columns`);
      branches.push(await rows.load(columns, values));
    }
    return viewOf(name, branches, origins[0]!.optional);
  }
}
