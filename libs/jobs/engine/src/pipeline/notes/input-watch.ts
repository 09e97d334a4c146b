import type { Attempt } from '../../attempt/attempt';
import type { FileRange } from '../../attempt/orders';
import type { Document, Input } from '../../input/block';
import { fileReading, recordedTypes } from '../../input/file-reading';
import type { FolderColumn } from '../../input/folder-columns';
import { rowMaker } from '../../input/table';
import { OpenedFile } from '../../input/opened-file';
import { projectionOf } from '../../input/projection';
import { Manifests } from '../../manifest/manifests';
import { ownTableOf, readManifest } from '../../manifest/output-manifest';
import { sqlTypesOf } from '../../sql/parquet/schema-types';
import { type Note, type Schema, Source } from '../../sql/sources/source-notes';
import { declaredType } from '../../sql/tables/column-types';
import { UNNAMED, withColumns } from '../../sql/tables/row-lines';
import type { Shape } from '../../sql/tables/shape';
import type { ReadStep } from '../plan/steps';

/** Number of rows without a schema that name the columns, for the case that a filter drops all rows. */
const FIRST_ROWS = 1_000;

/** Describes the input of one map task for the queries that get its rows, before any step has dropped or changed them. */
export class InputWatch {
  private readonly source = new Source();
  /** Format of each file that has given rows. */
  private readonly formats = new Map<string, Document['format']>();
  /** Function that notes the cells of a row of the current CSV file. Absent for other formats. */
  private noteCells: ((row: object) => void) | undefined;
  private hasSchema = false;
  private firstRowsLeft = FIRST_ROWS;
  private isCellsOnly = false;

  constructor(
    private readonly read: ReadStep,
    private readonly attempt: Attempt,
  ) {}

  /** True if `see` notes all values of the current file's rows. */
  get notesAllValues(): boolean {
    return this.isCellsOnly;
  }

  async *watched(input: Input): Input {
    let current: Document | undefined;
    for await (const blocks of input) {
      // The blocks of a group belong to one file.
      const document = 'files' in this.read.place ? blocks[0]?.document : undefined;
      if (document !== undefined && document !== current) this.enter(document);
      current = document;
      yield blocks;
    }
  }

  /** Notes a row of the current file, or a record of the store. */
  see(row: unknown): void {
    if (this.noteCells !== undefined) {
      const fields = row as Record<string, unknown>;
      this.noteCells(fields);
      if (fields['']) this.source.cells.field(UNNAMED).noteCell(fields[''] as string);
    } else if (!this.hasSchema && this.firstRowsLeft > 0) {
      this.firstRowsLeft--;
      this.source.firstRows.note(withColumns(row), 'spelled');
    }
  }

  /** Adds the files whose rows have not shown their columns, and returns the note. */
  async finish(): Promise<Note> {
    const { split, fileSystem, progress } = this.attempt;
    const manifests = new Manifests(fileSystem);
    if (split?.kind === 'files') {
      if (split.ranges.length === 0) await progress.during(this.inspectEmpty(split.folder));
      for (const range of split.ranges) {
        const format = this.formats.get(Buffer.from(range.document).toString());
        if (range.start === 0 && (format === undefined || format === 'parquet'))
          await progress.during(this.inspect(manifests, split.folder, range));
      }
    }
    return this.source.noteOf(this.read.id);
  }

  private enter(document: Document): void {
    this.formats.set(document.name, document.format);
    this.noteCells = undefined;
    this.isCellsOnly = false;
    this.hasSchema = document.format === 'parquet';
    if (!this.hasSchema) this.describeText(document, document.name);
  }

  /** @param file name of the file; empty if it has no rows */
  private describeText({ table, own, constants }: Pick<Document, 'table' | 'own' | 'constants'>, file: string): void {
    const { source } = this;
    const recorded = recordedTypes(own);
    const typeOf = (name: string): string | null =>
      Object.hasOwn(recorded, name) ? (declaredType(recorded[name]!) ?? null) : null;
    const chosen = this.read.reading.columns;
    const ownNames = own?.columns?.map(({ name }) => name).filter((name) => chosen?.includes(name) ?? true);
    const names = table?.names.filter(Boolean) ?? ownNames;
    const schema: Schema = (names ?? []).map((name) => [name, typeOf(name)]);
    if (names !== undefined) source.addSchema(file, schema);
    if (table !== undefined) {
      const untyped = names!.filter((name) => !Object.hasOwn(recorded, name));
      this.noteCells = cellNoter(untyped, source.cells);
      this.isCellsOnly = untyped.length === names!.length;
      if (Object.values(recorded).includes('json')) source.hasJson = true;
      return;
    }
    this.hasSchema = names !== undefined && schema.every(([, type]) => type !== null);
    if (!this.hasSchema) source.hasJson = true;
    if (names === undefined) source.lacksSchema = true;
    source.addCopiedCells(own?.copiedCells);
    // An output has the columns of its folders in its files.
    if (own === undefined) this.noteFolders(constants);
  }

  private noteFolders(constants: readonly FolderColumn[]): void {
    for (const [name, value] of constants) if (value !== null) this.source.cells.field(name).noteCell(value);
  }

  /** Notes the columns of an output that has no bytes, and therefore no range in any split. */
  private async inspectEmpty(folder: Uint8Array): Promise<void> {
    const own = ownTableOf(await readManifest(this.attempt.fileSystem, Buffer.from(folder)));
    if (own !== undefined) this.describeText({ table: undefined, own, constants: [] }, '');
  }

  private async inspect(manifests: Manifests, folder: Uint8Array, { document, stamp, end }: FileRange): Promise<void> {
    const { fileSystem, settings } = this.attempt;
    const path = Buffer.concat([folder, document]);
    const reading = await fileReading(manifests, path, settings);
    const file = new OpenedFile(await fileSystem.open(path, stamp), Buffer.from(document), reading);
    try {
      const layout = await file.inspect();
      const name = end >= file.source.size && !this.formats.has(file.name) ? '' : file.name;
      if (layout !== 'parquet') {
        // A file without a byte has no header, and lacks no column.
        const { table, own } = layout.document;
        if (own !== undefined || table?.names.length) this.describeText(layout.document, name);
        return;
      }
      const types = new Map(await sqlTypesOf(file));
      const { named, constants } = projectionOf(file.name, [...types.keys()], reading);
      const names = [...named, ...constants.map(([column]) => column)];
      this.source.addSchema(
        name,
        names.map((column) => [column || UNNAMED, types.get(column) ?? null]),
      );
      this.noteFolders(constants);
    } finally {
      await file.close();
    }
  }
}

/** Compiles a function that notes some cells of a row. A loop over the names would look each one up, which costs more than its test. */
function cellNoter(names: readonly string[], cells: Shape): (row: object) => void {
  const shapes = names.map((name) => cells.field(name));
  const statements = names.map(
    (name, at) => `cell = values[${JSON.stringify(name)}]; if (typeof cell === 'string') at[${at}].noteCell(cell);`,
  );
  const note = rowMaker<object, Shape[]>([], `let cell; ${statements.join('')}`);
  return (row) => void note(row, shapes);
}
