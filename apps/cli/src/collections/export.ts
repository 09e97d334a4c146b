import { HIGHEST, Layout, RECORDS } from '@synod/records';
import { type CollectionInfo, type StoredQuery } from '@synod/sdk';
import { withRangeProgress } from '../imports/range-progress';
import { type EndpointOptions, withClient } from '../session';
import { print, SYNOD } from '../terminal';
import { formatHeading, formatRows } from './export-lines';

interface ExportOptions extends EndpointOptions {
  readonly declaration?: boolean;
  readonly recordsOnly?: boolean;
}

/** Runs `synod collection export`. */
export function exportRecords(name: string, options: ExportOptions): Promise<void> {
  return withClient(options, async (synod) => {
    const collection = await synod.collection(name);
    if (options.declaration === true)
      await print(formatHeading({ name, declaration: checkedReady(await collection.describe()) }));
    else if (options.recordsOnly !== true) await print(formatHeading({ name }));
    const layout = Layout.in(synod.namespace, name);
    const range = { start: layout.keyAt(RECORDS), end: layout.keyAt(RECORDS + HIGHEST) };
    const all = collection.find({}, { index: 'key' }) as unknown as StoredQuery;
    await withRangeProgress(synod.store, { range, unit: 'record', verb: 'exported' }, async (report) => {
      let count = 0;
      for await (const rows of all.rowBatches()) {
        await print(formatRows(rows));
        count += rows.length;
        await report(count, rows.at(-1)?.key);
      }
    });
  });
}

/** Until a unique index or a rule is ready, records may break it, which would stop the import. */
function checkedReady(info: CollectionInfo): CollectionInfo {
  const parts = { index: info.indexes, check: info.checks, reference: info.references };
  for (const [kind, list] of Object.entries(parts)) {
    const unready = list?.find(({ state }) => state !== 'ready');
    if (unready !== undefined)
      throw new Error(
        `the ${kind} ${unready.name} is still being built; wait until "${SYNOD} collection list" shows it as ready, or leave out --declaration`,
      );
  }
  return info;
}
