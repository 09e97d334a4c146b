// The task that runs a query passes six steps:
//   1. parse    refuses anything but one SELECT
//   2. receive  collects rows in files, the notes about their sources, and the paths of Parquet files
//   3. load     makes a view of each table
//   4. lock     takes away all other files, and the network
//   5. plan     refuses a query that would round a number unasked
//   6. run      streams the result
// The user's text reaches only DuckDB's parser before step 4.
import { AttemptError } from '../attempt/failure';
import { Database, type DatabaseOptions } from './database';
import { refuseImplicitRounding } from './results/implicit-rounding';
import { type Query, resultRows } from './results/result-rows';
import { type Note, Sources } from './sources/source-notes';
import { identifier } from './sql-text';
import { Statement } from './statement';
import { checkUnchanged, verifyChecksums } from './parquet/passed-file';
import { Table, type TableSpec } from './tables/table';

/**
 * Runs a query, and yields the rows of its result in order, some at a time.
 * @param messages messages of the map tasks, each with the index of its table, and the notes about the sources
 * @throws {AttemptError} if the query is wrong, or an input has changed
 */
export async function* runQuery(
  query: Query & { readonly tables: readonly TableSpec[] },
  messages: Iterable<readonly [table: number, message: Buffer] | Note>,
  context: DatabaseOptions,
): AsyncGenerator<object[]> {
  const database = await Database.open(context);
  try {
    const statement = await Statement.parse(database, query.text);
    const sources = new Sources();
    const tables = query.tables.map((spec, index) => new Table(database, index, spec, sources));
    for (const message of messages) {
      if ('step' in message) sources.add(message);
      else tables[message[0]]!.receive(message[1]);
      context.progress.report();
    }
    await checkFiles(tables, context);
    for (const { files } of tables) await verifyChecksums(files, statement, context);
    const hints = await createViews(database, statement, tables);
    await database.lock();
    const shapes = tables.map((table) => table.shape());
    let hasRows = false;
    try {
      await refuseImplicitRounding(
        database,
        statement,
        query.tables.map(({ name }) => name),
        query.values,
      );
      for await (const rows of resultRows(database, query, shapes)) {
        hasRows = true;
        yield rows;
      }
    } catch (error) {
      await checkFiles(tables, context);
      throw hasRows ? error : withHints(error, hints);
    }
    await checkFiles(tables, context);
  } finally {
    database.close();
  }
}

async function checkFiles(tables: readonly Table[], { progress, fileSystem }: DatabaseOptions): Promise<void> {
  for (const file of tables.flatMap(({ files }) => files)) {
    await checkUnchanged(fileSystem, file);
    progress.report();
  }
}

/** Returns facts about the tables that may explain a failure of the query. */
async function createViews(database: Database, statement: Statement, tables: readonly Table[]): Promise<string[]> {
  const hints: string[] = [];
  for (const table of tables) {
    const { name } = table.spec;
    const view = await table.load();
    if (table.lacksColumns)
      hints.push(
        `the table ${name} has no rows, so its columns are unknown; declare those that the query uses, with the option types of read or with the step typed, as in { cents: 'integer' }`,
      );
    for (const [column, problem] of view.problems) if (statement.mentions(column)) hints.push(problem);
    await database.run(`CREATE VIEW ${identifier(name)} AS ${view.select}`);
  }
  return hints;
}

function withHints(error: unknown, hints: readonly string[]): unknown {
  if (!(error instanceof AttemptError)) return error;
  const added = hints.filter((hint) => !error.message.includes(hint)).slice(0, 2);
  return new AttemptError({ ...error.failure, message: [error.message, ...added].join('; ') });
}
