// @ts-check
// One query over some files.
import { definePipeline } from 'synod/jobs';

const params = { query: '', tables: /** @type {Record<string, string>} */ ({}), output: '' };

export default definePipeline({ params }, ({ read, sql, params: { query, tables, output } }) => {
  const rows = Object.entries(tables).map(([name, files]) => /** @type {const} */ ([name, read({ files })]));
  sql(Object.fromEntries(rows), query).write({ folder: output });
});
