// Rows of CSV without a value, in a pipeline. Where all columns allow null, the expected rows are those of DuckDB.
import { definePipeline, runLocal } from '../jobs';

async function rowsOf(text: string, options: object): Promise<unknown[]> {
  const rows: unknown[] = [];
  const pipeline = definePipeline(({ read }) =>
    read({ files: 'f.csv', ...options })
      .flatMap((row) => {
        rows.push(
          Object.values(row as Record<string, string | null>)
            .map((cell) => cell ?? '-')
            .join(''),
        );
        return [];
      })
      .write({ collection: 'none' }),
  );
  await runLocal(pipeline, { 'f.csv': { 'f.csv': text } });
  return rows;
}

const GAPS = 'a,b\n1,2\n,\n\n3,4\n,\n\n';

it.each<[string, object, string[]]>([
  [GAPS, {}, ['12', '--', '34', '--']],
  [GAPS.replaceAll(',', '\t'), {}, ['12', '--', '34', '--']],
  [GAPS, { columns: { a: 'integer?' } }, ['1', '-', '3', '-']],
  [GAPS, { columns: { a: 'integer?', b: 'integer' } }, ['12', '34']],
  [GAPS, { columns: { a: 'string' } }, ['1', '3']],
  [GAPS, { types: { a: 'integer' } }, ['12', '34']],
  ['a\n\n1\n\n3\n\n', {}, ['-', '1', '-', '3', '-']],
  ['a\r\n1\r\n\r\n3\r\n', {}, ['1', '-', '3']],
  ['a,b\nx,y\n , \n', {}, ['xy', '  ']],
  ['a,b\n1,2\n,,,\n \n', {}, ['12']],
  [',\n1,2\n', { header: false }, ['--', '12']],
  [',\n', { header: ['a', 'b'] }, ['--']],
])('%j with %j has the rows %j', async (text, options, rows) => {
  expect(await rowsOf(text, options)).toEqual(rows);
});
