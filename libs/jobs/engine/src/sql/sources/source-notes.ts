// The rows that reach a query do not show the types of their source: a filter may have dropped the only long cell, or all rows.
// So the tasks that read a source describe it in notes, which travel beside the rows.
import type { StepId } from '../../settings/stages';
import type { CopiedCells } from '../../settings/table';
import { type PackedShape, Shape } from '../tables/shape';

/** Columns of a file or of a query's result, each with its type in SQL. A column has null if its cells or values must decide. */
export type Schema = readonly (readonly [name: string, type: string | null])[];

/** Facts about the rows of one step, as one task has found them. */
export interface Note {
  /** Step that has read or computed the rows. */
  readonly step: StepId;
  /** Different lists of columns, each with the name of a file that has it. The name is empty if no such file has rows. */
  readonly schemas: readonly (readonly [file: string, schema: Schema])[];
  /** All cells of CSV and of the names of folders, by column. */
  readonly cells?: PackedShape;
  /** First rows that have no schema. They name the columns of a table that none of them has reached. */
  readonly firstRows?: PackedShape;
  /** True if some values were JSON without a type. */
  readonly hasJson?: boolean;
  /** True if some file has no schema. */
  readonly lacksSchema?: boolean;
  /** Present if some file is an output of Synod that has this mark. */
  readonly copiedCells?: CopiedCells | undefined;
}

/** All notes about one step. */
export class Source {
  /** Schemas and the name of one file, by the schema's JSON. */
  private readonly known = new Map<string, Note['schemas'][number]>();
  readonly cells = new Shape();
  readonly firstRows = new Shape();
  hasJson = false;
  lacksSchema = false;
  private copiedCells: CopiedCells | undefined;

  get schemas(): Note['schemas'] {
    return [...this.known.values()];
  }

  addSchema(file: string, schema: Schema): void {
    const key = JSON.stringify(schema);
    if (!this.known.get(key)?.[0]) this.known.set(key, [file, schema]);
  }

  addCopiedCells(mark: CopiedCells | undefined): void {
    if (mark === undefined) return;
    this.copiedCells = { except: mark.except.filter((name) => !this.mayBeCopiedCell(name)) };
  }

  /** Reports whether the texts of a column may have been undeclared cells before a pipeline wrote them as JSON. */
  mayBeCopiedCell(name: string): boolean {
    return this.copiedCells?.except.includes(name) === false;
  }

  add({ schemas, cells, firstRows, hasJson, lacksSchema, copiedCells }: Note): void {
    this.addCopiedCells(copiedCells);
    for (const [file, schema] of schemas) this.addSchema(file, schema);
    if (cells !== undefined) this.cells.merge(cells);
    if (firstRows !== undefined) this.firstRows.merge(firstRows);
    if (hasJson === true) this.hasJson = true;
    if (lacksSchema === true) this.lacksSchema = true;
  }

  noteOf(step: StepId): Note {
    const { schemas, cells, firstRows, hasJson, lacksSchema, copiedCells } = this;
    return { step, schemas, cells: cells.pack(), firstRows: firstRows.pack(), hasJson, lacksSchema, copiedCells };
  }
}

/** Sources of the tables of one query. A note may arrive several times, which changes nothing. */
export class Sources {
  private readonly byStep = new Map<StepId, Source>();

  add(note: Note): void {
    this.of(note.step).add(note);
  }

  of(step: StepId): Source {
    if (!this.byStep.has(step)) this.byStep.set(step, new Source());
    return this.byStep.get(step)!;
  }
}
