import type { Database } from '../database';
import { exactGlob, identifier, listOf, literal } from '../sql-text';
import { type Branch, type Column, NULL_TYPE } from './branch';
import { declaredType, numberCellsType } from './column-types';
import type { PassedFile } from './passed-file';
import type { DeclaredTypes } from './row-branch';
import { cellKind } from './shape';

/** Name of the column in which DuckDB gives the path of each row's file. */
const PATH_COLUMN = 'synod.path';

/**
 * Returns a branch for each schema among the files of a table. Left to itself, DuckDB would cast all files to the types of the first.
 * DuckDB sees only numbered links, so no file's name can act as a glob, as SQL or as a folder column.
 * @param id name that is unique in the database, and safe as a file's name
 */
export async function parquetBranches(
  database: Database,
  id: string,
  files: readonly PassedFile[],
  {
    declared = {},
    detectsNumbers,
  }: { readonly declared?: DeclaredTypes | undefined; readonly detectsNumbers?: boolean },
): Promise<Branch[]> {
  /** Kinds of the values of each folder column, over all files. */
  const kinds = new Map<string, number>();
  for (const [name, value] of detectsNumbers === true ? files.flatMap(({ constants }) => constants) : [])
    if (value !== null) kinds.set(name, (kinds.get(name) ?? 0) | cellKind(value));
  const groups = new Map<string, PassedFile[]>();
  for (const file of files) {
    const key = JSON.stringify([file.schema, file.columns, file.constants.map(([name]) => name)]);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(file);
  }
  const branches: Branch[] = [];
  for (const group of groups.values())
    branches.push(await branchOf(database, `${id}-${branches.length}`, group, declared, kinds));
  return branches;
}

async function branchOf(
  database: Database,
  id: string,
  files: readonly PassedFile[],
  declared: DeclaredTypes,
  folderKinds: ReadonlyMap<string, number>,
): Promise<Branch> {
  const globs = files.map((file, at) => {
    const link = database.pathOf(`${id}.${at + 1}.parquet`);
    database.link(Buffer.from(file.path, 'latin1'), link);
    database.allow(link, file.name);
    return exactGlob(link);
  });
  const [first] = files as [PassedFile];
  const options = `hive_partitioning = false, filename = ${literal(PATH_COLUMN)}`;
  const described = await database.run(`DESCRIBE FROM read_parquet(${literal(globs[0]!)}, ${options})`);
  const types = new Map(described.map(([name, type]) => [name as string, type as string]));
  const typed = (name: string, value: string, type: string): Column => {
    const wanted = Object.hasOwn(declared, name) ? declaredType(declared[name]!) : type;
    // A cast between time zones is slow, and changes nothing in UTC.
    const stays = wanted === type || (wanted === 'TIMESTAMPTZ' && type.startsWith('TIMESTAMP'));
    return stays ? { name, value, type } : { name, value: `${value}::${wanted}`, type: wanted };
  };
  const fileNumber = `string_split(${identifier(PATH_COLUMN)}, '.')[-2]::INTEGER`;
  const all = [
    ...first.columns.map((name) => typed(name, identifier(name), types.get(name)!)),
    ...first.constants.map(([name], at) => {
      const values = files.map(({ constants }) => constants[at]![1]);
      if (values.every((value) => value === null)) return typed(name, 'NULL', NULL_TYPE);
      const text = `(${listOf(values)}[${fileNumber}])`;
      const numbers = numberCellsType(folderKinds.get(name) ?? 0);
      return numbers === undefined
        ? typed(name, text, 'VARCHAR')
        : typed(name, `nullif(${text}, '')::${numbers}`, numbers);
    }),
  ];
  // `read` makes rows with exactly the declared columns, in their order.
  const names = Object.keys(declared);
  const columns = names.length === 0 ? all : names.map((name) => all.find((column) => column.name === name)!);
  return { from: `read_parquet(${listOf(globs)}, ${options})`, origin: first.name, columns };
}
