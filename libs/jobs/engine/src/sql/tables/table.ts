import type { Database } from '../database';
import { type Branch, NULL_TYPE, type View, viewOf } from './branch';
import { declaredType } from './column-types';
import { TAG } from './messages';
import { parquetBranches } from './parquet-branches';
import type { PassedFile } from './passed-file';
import { type DeclaredTypes, RowBranch } from './row-branch';
import { type PackedShape, Shape } from './shape';

/** Table of a query, as the pipeline declares it. */
export interface TableSpec {
  readonly name: string;
  /** Names of the columns, if `read` gives them and no step can have changed them. */
  readonly columns?: readonly string[] | undefined;
  readonly declared?: DeclaredTypes | undefined;
  /** Whether a column of folders is numeric if all its values are numbers. */
  readonly detectsNumbers?: boolean;
}

/** Table in the query's task. It collects the messages of the map tasks, and then becomes a view. */
export class Table {
  readonly files: PassedFile[] = [];
  private readonly rows: RowBranch;

  constructor(
    private readonly database: Database,
    private readonly index: number,
    readonly spec: TableSpec,
  ) {
    this.rows = new RowBranch(database, `rows${index}`);
  }

  /** Returns the kinds of the values in the rows that have arrived, and of the bigints that `read` declares for files. */
  shape(): Shape {
    const shape = new Shape();
    shape.merge(this.rows.shape.pack());
    for (const [name, type] of Object.entries(this.spec.declared ?? {}))
      if (type.startsWith('bigint')) shape.note({ [name]: 0n });
    return shape;
  }

  receive(message: Buffer): void {
    const tag = message.toString('latin1', 0, 1);
    if (tag === TAG.lines) this.rows.append(message.subarray(1));
    else if (tag === TAG.shape) this.rows.shape.merge(JSON.parse(message.toString('utf8', 1)) as PackedShape);
    else this.files.push(JSON.parse(message.toString('utf8', 1)) as PassedFile);
  }

  /** Loads the rows. Returns undefined if the table has none, and nothing names its columns. */
  async load(): Promise<View | undefined> {
    const { name, declared, columns = declared && Object.keys(declared) } = this.spec;
    const files = this.files.sort((a, b) => (a.path < b.path ? -1 : 1));
    const branches = await parquetBranches(this.database, `files${this.index}`, files, this.spec);
    const rows = await this.rows.load(name, declared);
    if (rows !== undefined) branches.push(rows);
    if (branches.length > 0) return viewOf(name, branches);
    const header = [...this.rows.shape.fields.keys()];
    return columns !== undefined || header.length > 0 ? this.emptyView(columns ?? header) : undefined;
  }

  emptyView(names: readonly string[]): View {
    const { name: table, declared = {} } = this.spec;
    const columns = names.map((name) => {
      const type = Object.hasOwn(declared, name) ? declaredType(declared[name]!) : NULL_TYPE;
      return { name, value: `NULL::${type}`, type };
    });
    const branch: Branch = { from: 'range(0)', origin: table, columns };
    return viewOf(table, [branch]);
  }
}
