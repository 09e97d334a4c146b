// Names, text and paths inside the statements that the engine writes. A view cannot have parameters, so these are quoted.
import { badInput } from '../attempt/failure';

export function identifier(name: string): string {
  if (name === '' || name.includes('\0')) throw badInput(`SQL cannot have the name ${JSON.stringify(name)}`);
  return `"${name.replaceAll('"', '""')}"`;
}

export function literal(text: string | null): string {
  if (text === null) return 'NULL';
  // DuckDB takes NUL for the end of a statement.
  return `'${text.replaceAll("'", "''").replaceAll('\0', "' || chr(0) || '")}'`;
}

export function listOf(texts: readonly (string | null)[]): string {
  return `[${texts.map(literal).join(', ')}]`;
}

/** Returns the glob that matches only this path. DuckDB takes every path for a glob. */
export function exactGlob(path: string): string {
  return path.replaceAll(/[*?[]/g, '[$&]');
}

/** Returns the form in which DuckDB compares names. It ignores the case of ASCII letters, even inside quotes. */
export function folded(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
