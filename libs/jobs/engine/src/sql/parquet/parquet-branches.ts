import type { Database } from '../database';
import { testedValue } from './declared-columns';
import type { DeclaredTypes } from '../sources/table-types';
import { exactGlob, identifier, listOf, literal } from '../sql-text';
import { converted } from '../types/conversion';
import { NULL_TYPE, parseType, typeText } from '../types/sql-type';
import type { Branch, Column } from '../tables/branch';
import { declaredType, type Typing } from '../tables/column-types';
import type { PassedColumn, PassedFile } from './passed-file';

/** Name of the column in which DuckDB gives the path of each row's file. */
const PATH_COLUMN = 'synod.path';

/** Types that do not come from the files. */
export interface GivenTypes {
  readonly declared: DeclaredTypes;
  /** Returns the type of a column of folders, which follows from its values in the whole table. */
  readonly folderType: (name: string) => Typing;
}

/**
 * Returns a branch for each schema among the files of a table. Left to itself, DuckDB would cast all files to the types of the first.
 * DuckDB sees only numbered links, so no file's name can act as a glob, as SQL or as a folder column.
 * @param id name that is unique in the database, and safe as a file's name
 */
export async function parquetBranches(
  database: Database,
  id: string,
  files: readonly PassedFile[],
  given: GivenTypes,
): Promise<Branch[]> {
  const groups = Map.groupBy(files, ({ schema, columns, constants, isBySpark, isEmpty }) =>
    JSON.stringify([schema, columns, constants.map(([name]) => name), isBySpark, isEmpty]),
  );
  const branches: Branch[] = [];
  for (const group of groups.values())
    branches.push(await branchOf(database, `${id}-${branches.length}`, group, given));
  return branches;
}

async function branchOf(
  database: Database,
  id: string,
  files: readonly PassedFile[],
  { declared, folderType }: GivenTypes,
): Promise<Branch> {
  const globs = files.map((file, at) => {
    const link = database.pathOf(`${id}.${at + 1}.parquet`);
    database.link(Buffer.from(file.path, 'latin1'), link);
    database.allow(link, file.name);
    return exactGlob(link);
  });
  const [first] = files as [PassedFile];
  const options = [
    `hive_partitioning = false, filename = ${literal(PATH_COLUMN)}`,
    // The format leaves NaN out of the smallest and the largest value.
    'can_have_nan = true',
    `int96_as = '${first.isBySpark ? 'timestamp' : 'timestamp_ns'}'`,
  ].join(', ');
  const described = await database.run(`DESCRIBE FROM read_parquet(${literal(globs[0]!)}, ${options})`);
  const types = new Map(described.map(([name, type]) => [name as string, type as string]));
  const typed = (name: string, value: string, type: string): Column => {
    const wanted = (Object.hasOwn(declared, name) && declaredType(declared[name]!)) || type;
    return { name, value: converted(value, parseType(type), parseType(wanted), name), type: wanted };
  };
  const stored = ({ name, hidesStatistics, needsTest, type = types.get(name)! }: PassedColumn): Column => {
    const place = `${name} of ${first.name}${files.length > 1 ? ' or a file like it' : ''}`;
    if (withoutZones(type) !== withoutZones(types.get(name)!))
      return { name, problem: `DuckDB would read ${place} as ${types.get(name)!}, but its schema says ${type}` };
    // DuckDB knows no bounds for the result of `try`, so it skips no rows by the statistics, the page index or the Bloom filter.
    const read = hidesStatistics ? `try(${identifier(name)})` : identifier(name);
    const value = converted(read, parseType(types.get(name)!), parseType(type), place);
    return typed(name, needsTest ? testedValue(declared[name]!, value, place) : value, type);
  };
  const fileNumber = `string_split(${identifier(PATH_COLUMN)}, '.')[-2]::INTEGER`;
  const all = [
    ...first.columns.map(stored),
    ...first.constants.map(([name], at): Column => {
      const values = files.map(({ constants }) => constants[at]![1]);
      if (values.every((value) => value === null)) return typed(name, 'NULL', NULL_TYPE);
      const text = `(${listOf(values)}[${fileNumber}])`;
      const typing = Object.hasOwn(declared, name) ? { type: 'VARCHAR' } : folderType(name);
      if ('problem' in typing) return { name, ...typing };
      const { type } = typing;
      return typed(name, type === 'VARCHAR' ? text : `nullif(${text}, '')::${type}`, type);
    }),
  ];
  // `read` makes rows with exactly the declared columns, in their order.
  const names = Object.keys(declared);
  const columns = names.length === 0 ? all : names.map((name) => all.find((column) => column.name === name)!);
  return { from: `read_parquet(${listOf(globs)}, ${options})`, origin: first.name, columns, isEmpty: first.isEmpty };
}

/** DuckDB takes some instants for local times, and gives some times of day a zone. In UTC, their digits are right. */
function withoutZones(type: string): string {
  return typeText(parseType(type)).replaceAll(/\b(TIME|TIMESTAMP)TZ/g, '$1');
}
