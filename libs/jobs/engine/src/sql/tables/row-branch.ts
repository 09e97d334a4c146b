import { appendFileSync, rmSync } from 'node:fs';
import { PRIVATE_FILE } from '@synod/runtime';
import type { RowColumn } from '../sources/table-types';
import type { Database } from '../database';
import { exactGlob, folded, identifier, literal } from '../sql-text';
import { type Field, parseType } from '../types/sql-type';
import type { Branch, Column } from './branch';
import { jsonDecimals, quoteJson } from './json-decimals';
import type { Shape } from './shape';

/** Size of DuckDB's buffer for JSON, unless a row needs more. */
const BUFFER_BYTES = 2 ** 20;
const ORIGIN = 'rows that Synod has read';

/** Rows of one table on their way into DuckDB. They wait in a file until their types are known. */
export class RowBranch {
  private readonly file: string;
  private longestBytes = 0;

  /** @param id name that is unique in the database, and safe as a file's name */
  constructor(
    private readonly database: Database,
    private readonly id: string,
  ) {
    this.file = database.pathOf(`${id}.jsonl`);
  }

  get isEmpty(): boolean {
    return this.longestBytes === 0;
  }

  /** @param lines whole lines of JSON */
  append(lines: Uint8Array): void {
    appendFileSync(this.file, lines, PRIVATE_FILE);
    this.longestBytes = Math.max(this.longestBytes, lines.length);
  }

  /**
   * Moves the rows into a table of DuckDB.
   * @param values shape of the rows
   */
  async load(typed: readonly RowColumn[], values: Shape): Promise<Branch> {
    const { database, file } = this;
    /** Type in which each column is read, by its folded name. */
    const read = new Map<string, string>();
    const quoted: Field[] = [];
    const columns = typed.map((column): Column => {
      const { name } = column;
      if ('problem' in column) return { name, problem: column.problem };
      if (read.has(folded(name))) return { name, problem: `${name} is also spelled in another case` };
      const { type } = column;
      const decimals = type.includes('JSON') ? jsonDecimals(parseType(type), values.fields.get(name)) : 'none';
      if (decimals === 'mixed')
        return { name, problem: `${name} mixes text and numbers that a double cannot hold at one place of its JSON` };
      if (decimals === 'apart') quoted.push([name, parseType(type)]);
      const asText = decimals === 'apart' ? ['JSON'] : [];
      const dropsEmpty = column.hasEmptyCells && type !== 'VARCHAR';
      read.set(folded(name), `${literal(name)}: ${literal(dropsEmpty ? 'VARCHAR' : storedType(type, asText))}`);
      const stored = this.isEmpty ? 'NULL' : dropsEmpty ? `nullif(${identifier(name)}, '')` : identifier(name);
      return { name, value: `${stored}::${type}`, type };
    });
    if (this.isEmpty) return { from: 'range(0)', origin: ORIGIN, columns, isEmpty: true };
    if (quoted.length > 0) this.longestBytes = await quoteJson(file, quoted, values);
    const from = `loaded.${identifier(this.id)}`;
    const options = [
      "format = 'newline_delimited', records = true, hive_partitioning = false, compression = 'uncompressed'",
      `maximum_object_size = ${Math.max(BUFFER_BYTES, this.longestBytes)}`,
      `columns = {${[...read.values()].join(', ') || `'no such field': 'BOOLEAN'`}}`,
    ];
    await database.run('CREATE SCHEMA IF NOT EXISTS loaded');
    await database.run(`CREATE TABLE ${from} AS FROM read_json(${literal(exactGlob(file))}, ${options.join(', ')})`);
    rmSync(file);
    return { from: withoutRowCount(from), origin: ORIGIN, columns };
  }
}

/**
 * Returns the rows of a table in a form whose number DuckDB cannot bound, as for a Parquet file. With a bound, it computes `avg` from a
 * rounded sum, and the last digit would depend on the way that the rows have taken. The second part has no rows.
 */
function withoutRowCount(table: string): string {
  return `(FROM ${table} UNION ALL SELECT own.* FROM unnest([]::INTEGER[]), ${table} own)`;
}

/**
 * Returns the type in which DuckDB reads a column from JSON. Only a cast decodes bytes, and integers of any size.
 * @param asText further types whose values are text in the lines
 */
function storedType(type: string, asText: readonly string[]): string {
  return type.replaceAll(/"[^"]*"|\w+/g, (word) => (['BLOB', 'BIGNUM', ...asText].includes(word) ? 'VARCHAR' : word));
}
