import { appendFileSync, rmSync } from 'node:fs';
import { PRIVATE_FILE } from '@synod/runtime';
import type { InputColumnType } from '../../api/pipeline';
import { badInput } from '../../attempt/failure';
import type { Database } from '../database';
import { exactGlob, folded, identifier, literal } from '../sql-text';
import { type Branch, type Column, NULL_TYPE } from './branch';
import { columnType, declaredType, numberCellsType } from './column-types';
import { FIELDS_MAX, KIND, Shape } from './shape';

export type DeclaredTypes = Readonly<Record<string, InputColumnType>>;

/** Size of DuckDB's buffer for JSON, unless a row needs more. */
const BUFFER_BYTES = 2 ** 20;

/** Rows of one table on their way into DuckDB. They wait in a file until their types are known. */
export class RowBranch {
  readonly shape = new Shape();
  private readonly file: string;
  private longestBytes = 0;

  /** @param id name that is unique in the database, and safe as a file's name */
  constructor(
    private readonly database: Database,
    private readonly id: string,
  ) {
    this.file = database.pathOf(`${id}.jsonl`);
  }

  /** @param lines whole lines of JSON */
  append(lines: Uint8Array): void {
    appendFileSync(this.file, lines, PRIVATE_FILE);
    this.longestBytes = Math.max(this.longestBytes, lines.length);
  }

  /** Moves the rows into a table of DuckDB. Returns undefined if there are none. */
  async load(table: string, declared: DeclaredTypes = {}): Promise<Branch | undefined> {
    const { database, shape, file } = this;
    if (this.longestBytes === 0) return undefined;
    if (shape.kinds & KIND.wide) throw badInput(`the table ${table} has more than ${FIELDS_MAX} columns`);
    /** Type in which each column is read, by its folded name. */
    const read = new Map<string, string>();
    const columns = Array.from(shape.fields, ([name, field]): Column => {
      const isGiven = Object.hasOwn(declared, name) && fitsDeclaredType(field);
      const given = isGiven ? { sql: declaredType(declared[name]!) } : undefined;
      const stored = given ?? columnType(field, name, 'stored');
      if ('problem' in stored) return { name, ...stored };
      if (read.has(folded(name))) return { name, problem: `${name} is also spelled in another case` };
      read.set(folded(name), `${literal(name)}: ${literal(stored.sql)}`);
      if (field.kinds === KIND.emptyCell) return { name, value: 'NULL', type: NULL_TYPE };
      const numbers = numberCellsType(field.kinds);
      if (numbers !== undefined) return { name, value: `nullif(${identifier(name)}, '')::${numbers}`, type: numbers };
      const { sql: type } = given ?? (columnType(field, name, 'shown') as typeof stored);
      return { name, value: `${identifier(name)}::${type}`, type };
    });
    const from = `loaded.${identifier(this.id)}`;
    const options = [
      "format = 'newline_delimited', records = true, hive_partitioning = false, compression = 'uncompressed'",
      `maximum_object_size = ${Math.max(BUFFER_BYTES, this.longestBytes)}`,
      `columns = {${[...read.values()].join(', ') || `'no such field': 'BOOLEAN'`}}`,
    ];
    await database.run('CREATE SCHEMA IF NOT EXISTS loaded');
    await database.run(`CREATE TABLE ${from} AS FROM read_json(${literal(exactGlob(file))}, ${options.join(', ')})`);
    rmSync(file);
    return { from, origin: 'rows that Synod has read', columns };
  }
}

/** A declared bigint may need 128 bits, and a declared text may be broken. */
function fitsDeclaredType({ kinds }: Shape): boolean {
  return (kinds & (KIND.int128 | KIND.hugeInteger | KIND.brokenText)) === 0;
}
