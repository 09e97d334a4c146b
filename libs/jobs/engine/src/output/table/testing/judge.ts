import { loadDuckDb } from '../../../sql/duckdb';

/** Returns the rows of a query that DuckDB runs without Synod. */
export async function judge(query: string): Promise<unknown[][]> {
  const instance = await loadDuckDb().DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' });
  const connection = await instance.connect();
  try {
    await connection.runAndReadAll("SET TimeZone = 'UTC'");
    return (await connection.runAndReadAll(query)).getRows();
  } finally {
    connection.closeSync();
    instance.closeSync();
  }
}
